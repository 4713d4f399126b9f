package watch

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/stateserver"
)

const (
	// Patience is how long a trace, or the measuring of traffic, goes on after its last poll.
	Patience = 10 * time.Second
	// period is how often new state servers get an observer, and what has expired is dropped.
	period = 250 * time.Millisecond
)

// Config is what a Watch needs.
type Config struct {
	// States returns the state servers that the daemon runs at the moment.
	States func() []*stateserver.Server
	// Now is the clock of the state servers.
	Now func() time.Time
	// History is how long changes are kept; 0: not at all. HistoryBytes limits their memory.
	History      time.Duration
	HistoryBytes int
}

// Watch observes the state servers of one daemon. Any goroutine may use it.
type Watch struct {
	cfg     Config
	history *ring // nil: it is off
	wake    chan struct{}
	polled  atomic.Int64 // when traffic was last asked for
	traces  traces
	traffic traffic

	mu sync.Mutex
	// Guarded by mu.
	observers map[*stateserver.Server]*observer
}

// New returns a Watch, which does nothing until Attach or Run is called.
func New(cfg Config) *Watch {
	w := &Watch{cfg: cfg, wake: make(chan struct{}, 1), observers: map[*stateserver.Server]*observer{}}
	if cfg.History > 0 {
		w.history = &ring{keep: cfg.History, limit: cfg.HistoryBytes, oldest: cfg.Now().UnixNano()}
	}
	return w
}

// Run keeps the observers as they are needed, until ctx ends. It sleeps while there are none.
func (w *Watch) Run(ctx context.Context) {
	for {
		var tick <-chan time.Time
		if w.Attach(ctx) {
			tick = time.After(period)
		}
		select {
		case <-tick:
		case <-w.wake:
		case <-ctx.Done():
			return
		}
	}
}

// Attach gives each state server the observer that it needs now, or none, and drops what has expired. It reports whether observers are needed.
func (w *Watch) Attach(ctx context.Context) (needed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.cfg.Now()
	if w.history != nil {
		w.history.expire(now.UnixNano())
	}
	tracing, measuring := w.traces.expire(now), now.Sub(time.Unix(0, w.polled.Load())) < Patience
	needed = w.history != nil || tracing || measuring
	servers := w.cfg.States()
	for server := range w.observers {
		if !slices.Contains(servers, server) {
			delete(w.observers, server)
		}
	}
	turn := w.traffic.due(now, measuring)
	var counted []*meter
	for _, server := range servers {
		o := w.observers[server]
		if (o != nil) == needed && (o == nil || !turn && (o.meter != nil) == measuring) {
			continue
		}
		var next *meter
		if measuring {
			next = w.traffic.newMeter()
		}
		// After an error the server has ended, or the next round tries again.
		_ = inspect(ctx, server, func(s *stateserver.State) {
			if o == nil {
				o = &observer{watch: w, state: s}
			}
			if o.meter != nil {
				counted = append(counted, o.meter)
			}
			if o.meter = next; needed {
				w.observers[server] = o
				s.Observe(o)
			} else {
				delete(w.observers, server)
				s.Observe(nil)
			}
		})
	}
	if turn {
		w.traffic.add(now, counted)
	}
	return needed || len(w.observers) > 0
}

// Adopt lets the history have the first changes of a server that is about to run, which Attach would only find a moment later.
func (w *Watch) Adopt(server *stateserver.Server) {
	if w.history != nil {
		server.BeforeRun(func(s *stateserver.State) { s.Observe(&observer{watch: w, state: s}) })
	}
}

// begin attaches observers at once, and has Run look after them.
func (w *Watch) begin(ctx context.Context) {
	w.Attach(ctx)
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// inspect is Server.Inspect with a time limit, so that a state server that does not run yet holds up no other.
func inspect(ctx context.Context, server *stateserver.Server, f func(*stateserver.State)) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	return server.Inspect(ctx, f)
}
