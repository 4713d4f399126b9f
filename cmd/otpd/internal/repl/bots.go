package repl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/sys/cputime"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// MaxBots is how many bots one process runs. A machine has about as many ports for connections to one address.
const MaxBots = 25_000

// BotsConfig configures Bots.
type BotsConfig struct {
	Server
	Admin  func(ctx context.Context, path string, into any) error // reads JSON from the admin port, or text into an io.Writer; nil: there is none
	Script string                                                 // path
	Count  int
	Rate   float64   // bots that start each second; 0: 100
	Again  bool      // a bot that has failed starts over after a second, as while a game is being changed
	Out    io.Writer // for each new kind of failure, and the summary
}

// Bots runs a script as many players, until all have finished it or ctx ends. It returns an error if one of them has failed, unless
// Again is set.
func Bots(ctx context.Context, cfg BotsConfig) error {
	if cfg.Count < 1 || cfg.Count > MaxBots {
		return fmt.Errorf("%d bots: want 1 to %d", cfg.Count, MaxBots)
	}
	sc, err := readScript(cfg.Script)
	if _, notNumber := strconv.Atoi(cfg.Script); err != nil && notNumber == nil {
		return fmt.Errorf("%w; for that many bots, use -n %s", err, cfg.Script)
	}
	if err != nil {
		return err
	}
	b := &bots{
		dialer: dialer{Server: cfg.Server}, script: sc, out: cfg.Out,
		lines: map[int]*timing{}, failures: map[string]bool{},
	}
	if _, s, err := b.dial(ctx, func(string) {}); err == nil { // it has fetched the schema for all
		s.close()
	} else if !cfg.Again {
		return err
	}
	if cfg.Rate <= 0 {
		cfg.Rate = 100
	}
	began, before := time.Now(), cfg.usage(ctx)
	if !cfg.Again {
		fmt.Fprintf(cfg.Out, "Running %s with %d bots. A summary follows when they end, or at Ctrl+C.\n", cfg.Script, cfg.Count)
	}
	var work sync.WaitGroup
	for n := 1; n <= cfg.Count && ctx.Err() == nil; n++ {
		work.Go(func() {
			for b.failed(ctx, b.play(ctx, n)) && cfg.Again && sleep.For(ctx, time.Second) {
			}
		})
		sleep.For(ctx, time.Duration(float64(time.Second)/cfg.Rate))
	}
	work.Wait()
	if cfg.Again {
		return nil
	}
	if b.summary(time.Since(began), cfg.usage(ctx).since(before)); b.total > 0 {
		return fmt.Errorf("%d of %d bots failed", b.total, cfg.Count)
	}
	if b.lost > 0 {
		return fmt.Errorf("%d of %d bots lost their sessions", b.lost, cfg.Count)
	}
	return nil
}

type bots struct {
	dialer
	script  *script
	out     io.Writer
	limited atomic.Int64     // calls that the game has told to wait
	inputs  tavern.Histogram // from an input to its confirmation

	mu sync.Mutex
	// Guarded by mu.
	lines                  map[int]*timing
	failures               map[string]bool // by text, up to maxKinds
	total                  int             // of failures
	made                   int             // inputs
	sessions, lost, onQUIC int
	played                 time.Duration // by all sessions
	bytesIn, bytesOut      uint64        // of their frames
}

// maxKinds is how many different failures are printed.
const maxKinds = 20

func (b *bots) play(ctx context.Context, n int) (err error) {
	p, s, err := b.dial(ctx, func(string) {})
	if err != nil {
		return err
	}
	defer func(began time.Time) {
		if !errors.Is(err, errEnded) {
			err = cmp.Or(s.withView(p.checkAlive), err)
		}
		s.close()
		b.ended(p, time.Since(began), err)
	}(time.Now())

	s.number = n
	p.run(func() { p.confirmed = b.inputs.Add })
	return b.script.run(ctx, b.script.steps, func(st *step) error {
		for {
			began := time.Now()
			err := s.do(ctx, st)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			b.count(st, time.Since(began), err)
			// All bots have one address, so the game limits their logins.
			r, refused := errors.AsType[*refusal](err)
			if !refused || st.verb != "call" || st.try || r.Code == wire.CodeNoAI {
				return err
			}
			pause, limited := auth.RetryAfter(r.Code.Err(r.Text))
			if !limited {
				return err
			}
			b.limited.Add(1)
			if err := s.sleep(ctx, pause); err != nil {
				return err
			}
		}
	})
}

// failed notes how a bot has ended, and reports whether that was a failure.
func (b *bots) failed(ctx context.Context, err error) bool {
	if err == nil || errors.Is(err, errQuit) || ctx.Err() != nil {
		return false
	}
	text := printable.Line(err.Error())
	b.mu.Lock()
	defer b.mu.Unlock()
	b.total++
	if !b.failures[text] && len(b.failures) < maxKinds {
		b.failures[text] = true
		fmt.Fprintln(b.out, "a bot failed:", text)
	}
	return true
}

// timing is how a line of the script went.
type timing struct {
	command string // without its values, which may be passwords
	errors  int
	took    tavern.Histogram
}

func milliseconds(h *tavern.Histogram, q float64) float64 { return h.Quantile(q).Seconds() * 1000 }

func (b *bots) count(st *step, took time.Duration, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.lines[st.line]
	if t == nil {
		target, _ := cutWord(st.rest)
		t = &timing{command: st.verb + " " + target}
		b.lines[st.line] = t
	}
	if t.took.Add(took); err != nil && !errors.Is(err, errQuit) {
		t.errors++
	}
}

// ended adds a player, whose session is closed, to the summary.
func (b *bots) ended(p *player, played time.Duration, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sessions, b.made, b.played = b.sessions+1, b.made+p.made, b.played+played
	b.bytesIn += p.core.Traffic().BytesIn
	b.bytesOut += p.core.Traffic().BytesOut
	if p.repo.Carrier() == client.QUIC {
		b.onQUIC++
	}
	if errors.Is(err, errEnded) {
		b.lost++
	}
}

// summary prints how each line went, what the players have felt and what the server has used, when all bots have ended.
func (b *bots) summary(took time.Duration, server string) {
	w := tabwriter.NewWriter(b.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "line\truns\terrors\tp50 ms\tp99 ms\tcommand")
	for _, line := range slices.Sorted(maps.Keys(b.lines)) {
		t := b.lines[line]
		fmt.Fprintf(w, "%d\t%d\t%d\t%.1f\t%.1f\t%s\n", line, t.took.Count(), t.errors, milliseconds(&t.took, 0.5), milliseconds(&t.took, 0.99), printable.Line(t.command))
	}
	fmt.Fprintf(w, "\nsessions\t%d on QUIC, %d on WebSocket, %d lost\n", b.onQUIC, b.sessions-b.onQUIC, b.lost)
	if n := b.limited.Load(); n > 0 {
		fmt.Fprintf(w, "logins\tthe game's limit made bots wait %d times: for a load test, set AddressBurst to -1 in accounts.Config\n", n)
	}
	if b.made > 0 {
		fmt.Fprintf(w, "inputs\t%d of %d confirmed, p50 %.1f ms, p99 %.1f ms\n", b.inputs.Count(), b.made, milliseconds(&b.inputs, 0.5), milliseconds(&b.inputs, 0.99))
	}
	kB := 1000 * max(b.played, time.Millisecond).Seconds()
	in, out := float64(b.bytesIn)/kB, float64(b.bytesOut)/kB
	fmt.Fprintf(w, "traffic\t%.1f kB/s to each player, %.1f kB/s from each\n", in, out)
	program, kernel := cputime.Parts()
	fmt.Fprintf(w, "bots\t%.2f cores\nserver\t%s\n", (program+kernel).Seconds()/took.Seconds(), server)
	_ = w.Flush() // nobody may be reading
}

// usage is what a daemon and its AI processes have used since they started.
type usage struct {
	at          time.Time
	cpu, memory float64           // of the daemon: seconds, and resident bytes
	late        map[string]uint64 // ticks, by process
	dev         bool
	err         error
}

func (cfg *BotsConfig) usage(ctx context.Context) usage {
	if cfg.Admin == nil {
		return usage{err: errors.New("its admin port is not known here")}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), defaultTimeout) // also after Ctrl+C
	defer cancel()
	var metrics bytes.Buffer
	var ais api.AIs
	var status struct{ Daemons []struct{ Dev bool } }
	u := usage{err: cfg.Admin(ctx, "/metrics", &metrics), at: time.Now(), late: map[string]uint64{}}
	u.err = cmp.Or(u.err, cfg.Admin(ctx, api.Prefix+"/ais", &ais), cfg.Admin(ctx, "/status", &status))
	for name, to := range map[string]*float64{"process_cpu_seconds_total": &u.cpu, "process_resident_memory_bytes": &u.memory} {
		_, rest, _ := strings.Cut(metrics.String(), "\n"+name+" ")
		_, _ = fmt.Sscan(rest, to) // some systems do not tell
	}
	for _, p := range ais.AIs {
		u.late[p.ID] = cmp.Or(p.Report, &api.AIReport{}).LateTicks
	}
	u.dev = len(status.Daemons) > 0 && status.Daemons[0].Dev
	return u
}

// since describes what was used after an earlier reading.
func (u usage) since(before usage) string {
	if err := cmp.Or(before.err, u.err); err != nil {
		return fmt.Sprintf("not measured: %s. On its machine, see otpd status, the console, or /metrics", printable.Line(err.Error()))
	}
	var late uint64
	for id, n := range u.late {
		late += n - min(n, before.late[id])
	}
	text := fmt.Sprintf("%.2f cores, %.0f MB, %d late ticks", (u.cpu-before.cpu)/u.at.Sub(before.at).Seconds(), u.memory/1e6, late)
	if u.dev {
		text += "\nThe server is in dev mode, which checks and records more: in production it carries more players."
	}
	return text
}
