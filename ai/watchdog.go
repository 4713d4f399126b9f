package ai

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/messagedirector"
)

const (
	// watchdogEvery is the time between two looks at the loop.
	watchdogEvery = 100 * time.Millisecond
	// stuckTime is after how long a loop that is stuck is logged, and reported to the daemons.
	stuckTime = 3 * time.Second
)

// watchdog notices that the loop is stuck, which the cluster cannot: the process still renews its lease.
type watchdog struct {
	// Set by start, then read-only.
	limit   time.Duration // 0: it only reports
	stopped chan struct{}
	gaveUp  chan struct{} // closed when the process has left the cluster because of the limit

	seat atomic.Pointer[seat] // set by the loop each time that it joins
	once sync.Once
}

// seat is the place of a repository in the cluster.
type seat struct {
	participant *messagedirector.Participant
	node        *messagedirector.Node // nil in the director's own process
}

func (w *watchdog) start(r *Repository, cfg *Config) {
	w.limit, w.stopped, w.gaveUp = cfg.HangTimeout, make(chan struct{}), make(chan struct{})
	go w.run(r, cfg.HangTimeout > 0 || cfg.Role != "" && !cfg.Dev) // a tool may poll as rarely as it likes
}

func (w *watchdog) stop() {
	if w.stopped != nil {
		w.once.Do(func() { close(w.stopped) })
	}
}

// run counts looks and not time: a ticker drops its ticks while the process is stopped, or gets no CPU. For polls, see Loop.Stuck.
func (w *watchdog) run(r *Repository, polls bool) {
	look := time.NewTicker(watchdogEvery)
	defer look.Stop()
	for stuck := time.Duration(0); ; {
		select {
		case <-look.C:
		case <-w.stopped:
			return
		}
		unhurried := r.loop.Unhurried() // before Stuck, which notices the end of such a handler
		if !r.loop.Stuck(polls) {
			if stuck >= stuckTime {
				r.log.Info("ai: the loop runs again", "name", r.name, "blocked", stuck.String())
				w.seat.Load().participant.ReportBlocked(0)
			}
			stuck = 0
			continue
		}
		switch stuck += watchdogEvery; {
		case w.limit > 0 && stuck >= w.limit && !unhurried:
			w.giveUp(r)
			return
		case stuck == stuckTime && !r.dev: // dev mode has said it
			// The handler may be stuck in the log.
			go r.log.Warn("ai: the loop is stuck, and all handlers wait: use Offload for slow work, and Config.HangTimeout to have such a process replaced",
				"name", r.name, "blocked", stuck.String(), "stack", r.loop.Stack())
		}
		if stuck >= stuckTime {
			w.seat.Load().participant.ReportBlocked(stuck)
		}
	}
}

// giveUp ends the repository without its loop. The director refuses what a participant sends after it has left, and routes its
// post-remove, which frees the role, behind what it has sent before.
func (w *watchdog) giveUp(r *Repository) {
	defer close(w.gaveUp)
	stack, s := r.loop.Stack(), w.seat.Load()
	r.loop.Halt()
	r.closed.Store(true)
	s.participant.Leave() // before the log, whose lock the handler may hold
	r.routes.Close()
	r.log.Error("ai: the loop hangs, so this process has left the cluster: restart it, and fix the code in this stack",
		"name", r.name, "blocked", w.limit.String(), "stack", stack)
	if s.node != nil {
		r.link.up.Store(false)
		r.link.cancel()
		r.link.leave(r, s.node)
	}
}

// err returns an error that wraps ErrHung if the watchdog has given up, and otherwise nil.
func (w *watchdog) err(r *Repository) error {
	if !r.loop.Halted() {
		return nil
	}
	<-w.gaveUp
	return fmt.Errorf("ai: %w: it was stuck for %v, and the log says where", ErrHung, w.limit)
}

// guard calls run on a goroutine that it can leave behind.
func (w *watchdog) guard(r *Repository, run func() error) error {
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- run()
	}()
	select {
	case <-w.gaveUp:
		return w.err(r)
	case err, returned := <-ended:
		if !returned { // as a handler's FailNow does, which has to end the caller's goroutine
			runtime.Goexit()
		}
		return cmp.Or(w.err(r), err)
	}
}

// Metric is a number of an AI process, as Prometheus scrapes it.
type Metric struct {
	Name    string   // such as otpd_auth_logins_total
	Help    string   // one sentence, the same for all metrics with the name
	Counter bool     // it only grows; otherwise it is a gauge
	Labels  []string // name, value, name, value
	Value   float64
}

// Measured is a part of an AI process with metrics. Metrics can be called on any goroutine.
type Measured interface{ Metrics() []Metric }

// WriteMetrics writes the metrics of some parts in the text format of Prometheus. Metrics with the same name must be
// adjacent.
func WriteMetrics(w io.Writer, parts ...Measured) error {
	var b strings.Builder
	last := ""
	for _, p := range parts {
		for _, m := range p.Metrics() {
			if m.Name != last {
				kind := "gauge"
				if m.Counter {
					kind = "counter"
				}
				fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %s %s\n", m.Name, m.Help, m.Name, kind)
				last = m.Name
			}
			b.WriteString(m.Name)
			for i := 0; i+1 < len(m.Labels); i += 2 {
				b.WriteByte("{,"[min(i, 1)])
				fmt.Fprintf(&b, "%s=%s", m.Labels[i], labelValue(m.Labels[i+1]))
			}
			if len(m.Labels) > 1 {
				b.WriteByte('}')
			}
			fmt.Fprintf(&b, " %s\n", strconv.FormatFloat(m.Value, 'g', -1, 64))
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// labelValue quotes a value: only backslashes, quotes and line feeds are escaped.
func labelValue(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(s) + `"`
}

// MetricsHandler serves the metrics of some parts to Prometheus.
func MetricsHandler(parts ...Measured) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		// The client may have disconnected.
		_ = WriteMetrics(w, parts...)
	})
}
