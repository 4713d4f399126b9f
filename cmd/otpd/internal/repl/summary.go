package repl

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/otpd/otpd/examples/tavern"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/cputime"
	"github.com/otpd/otpd/internal/daemon/printable"
)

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

func (b *bots) ended(s *session, played time.Duration, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sessions, b.made, b.played = b.sessions+1, b.made+s.made, b.played+played
	if s.datagrams {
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
	fmt.Fprintf(w, "traffic\t%.1f kB/s to each player, %.1f kB/s from each\n", float64(b.in.Load())/kB, float64(b.dialer.out.Load())/kB)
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
