package repl

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/internal/daemon/printable"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// MaxBots is how many bots one process runs. A machine has about as many ports for connections to one address.
const MaxBots = 25_000

// BotsConfig configures Bots.
type BotsConfig struct {
	Addr    string      // as in Server
	TLS     *tls.Config // as in Server
	Version string      // as in Server
	Script  string      // path
	Count   int
	Rate    float64   // bots that start each second; 0: 100
	Again   bool      // a bot that has failed starts over after a second, as while a game is being changed
	Out     io.Writer // for each new kind of failure, and the summary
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
	b := &bots{server: Server{cfg.Addr, cfg.TLS, cfg.Version}, script: sc, out: cfg.Out, lines: map[int]*timing{}, failures: map[string]bool{}}
	classes, err := b.server.schema(ctx)
	if err != nil && !cfg.Again {
		return err
	}
	if cfg.Rate <= 0 {
		cfg.Rate = 100
	}
	if !cfg.Again {
		fmt.Fprintf(cfg.Out, "Running %s with %d bots. A summary follows when they end, or at Ctrl+C.\n", cfg.Script, cfg.Count)
	}
	var work sync.WaitGroup
	for n := 1; n <= cfg.Count && ctx.Err() == nil; n++ {
		work.Go(func() {
			for classes := classes; b.failed(ctx, b.play(ctx, n, classes)) && cfg.Again && wait(ctx, time.Second); {
				classes = nil // they may have changed
			}
		})
		wait(ctx, time.Duration(float64(time.Second)/cfg.Rate))
	}
	work.Wait()
	if cfg.Again {
		return nil
	}
	if failed := b.summary(); failed > 0 {
		return fmt.Errorf("%d of %d bots failed", failed, cfg.Count)
	}
	return nil
}

func wait(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

type bots struct {
	server Server
	script *script
	out    io.Writer

	mu sync.Mutex
	// Guarded by mu.
	lines    map[int]*timing
	failures map[string]bool // by text, up to maxKinds
	total    int             // of failures
}

// maxKinds is how many different failures are printed.
const maxKinds = 20

func (b *bots) play(ctx context.Context, n int, classes *schema) (err error) {
	if classes == nil {
		if classes, err = b.server.schema(ctx); err != nil {
			return err
		}
	}
	c, err := b.server.dial(ctx)
	if err != nil {
		return err
	}
	s := newSession(c, classes, func(string) {})
	defer s.close()
	s.number = n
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

// timing counts the runs of one line, in buckets that grow by 5 %.
type timing struct {
	command      string // without its values, which may be passwords
	runs, errors int
	buckets      map[int]int
}

const bucketGrowth = 1.05

func (b *bots) count(st *step, took time.Duration, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.lines[st.line]
	if t == nil {
		target, _ := cutWord(st.rest)
		t = &timing{command: st.verb + " " + target, buckets: map[int]int{}}
		b.lines[st.line] = t
	}
	if t.runs++; err != nil && !errors.Is(err, errQuit) {
		t.errors++
	}
	t.buckets[int(math.Ceil(math.Log(float64(took+1))/math.Log(bucketGrowth)))]++
}

// quantile returns milliseconds.
func (t *timing) quantile(q float64) float64 {
	seen := 0
	for _, bucket := range slices.Sorted(maps.Keys(t.buckets)) {
		if seen += t.buckets[bucket]; float64(seen) >= q*float64(t.runs) {
			return math.Pow(bucketGrowth, float64(bucket)) / float64(time.Millisecond)
		}
	}
	return 0
}

// summary prints how each line went, when all bots have ended. It returns how many failed.
func (b *bots) summary() int {
	w := tabwriter.NewWriter(b.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "line\truns\terrors\tp50 ms\tp99 ms\tcommand")
	for _, line := range slices.Sorted(maps.Keys(b.lines)) {
		t := b.lines[line]
		fmt.Fprintf(w, "%d\t%d\t%d\t%.1f\t%.1f\t%s\n", line, t.runs, t.errors, t.quantile(0.5), t.quantile(0.99), printable.Line(t.command))
	}
	_ = w.Flush() // nobody may be reading
	return b.total
}
