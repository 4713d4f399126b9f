package daemon

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/rig/tier"
)

// The faults of a route.
const (
	routeSilent  = "silent"
	routeRefused = "refused"
	routeOneWay  = "one way" // the answers are held up
)

// route is one daemon's way to a PostgreSQL of package testpg. What it has held up arrives when it is mended.
type route struct {
	mu sync.Mutex
	// Guarded by mu.
	fault  string
	mended chan struct{}
	conns  []net.Conn
}

// open returns the address of db by way of the route.
func (r *route) open(t *testing.T, db string) string {
	u, err := url.Parse(db)
	require.NoError(t, err)
	q := u.Query()
	socket := filepath.Join(q.Get("host"), ".s.PGSQL.5432")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close(); r.set(routeRefused) })
	go func() {
		for {
			daemon, err := l.Accept()
			if err != nil {
				return
			}
			r.connect(daemon, socket)
		}
	}()
	q.Del("host")
	q.Set("sslmode", "disable")
	u.Host, u.RawQuery = l.Addr().String(), q.Encode()
	return u.String()
}

func (r *route) connect(daemon net.Conn, socket string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.fault != routeRefused {
		if server, err := net.Dial("unix", socket); err == nil {
			r.conns = append(r.conns, daemon, server)
			go r.pass(server, daemon, routeSilent)
			go r.pass(daemon, server, routeSilent, routeOneWay)
			return
		}
	}
	_ = daemon.Close()
}

func (r *route) pass(to, from net.Conn, heldBy ...string) {
	defer to.Close()
	for b := make([]byte, 1<<14); ; {
		n, err := from.Read(b)
		r.mu.Lock()
		held, mended := slices.Contains(heldBy, r.fault), r.mended
		r.mu.Unlock()
		if held {
			<-mended
		}
		if _, failed := to.Write(b[:n]); err != nil || failed != nil {
			return
		}
	}
}

// set ends the present fault, and begins another one unless that is empty.
func (r *route) set(fault string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mended != nil {
		close(r.mended)
	}
	if r.fault, r.mended = fault, make(chan struct{}); fault == routeRefused {
		for _, c := range r.conns {
			_ = c.Close()
		}
	}
}

// startRouted starts alpha, beta and gamma, each with a route of its own. Alpha leads, and has the world and the database role.
func startRouted(t *testing.T) (*watched, []*route) {
	var routes []*route
	w := startWatched(t, 3, func(c *Config) {
		r := new(route)
		c.Shards, c.NodeName, c.DB = 1, []string{"alpha", "beta", "gamma"}[len(routes)], r.open(t, c.DB)
		routes = append(routes, r)
	})
	t.Cleanup(func() {
		for _, r := range routes {
			r.set("")
		}
	})
	return w, routes
}

// holder returns the daemon with the database role, -1 if there is none.
func (w *watched) holder() int {
	return slices.IndexFunc(w.daemons, func(d *Daemon) bool { return d.hosting.databaseServer() != nil })
}

// reached returns the state of the database and the daemons that reach it, as one daemon reports them.
func (w *watched) reached(asked int) string {
	s := w.daemons[asked].Status(w.t.Context())
	text := string(s.Database.State) + ":"
	for _, d := range s.Daemons {
		if d.ReachesDatabase() {
			text += " " + d.Name
		}
	}
	return text
}

func TestOneDaemonLosesTheDatabase(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{routeSilent, routeRefused, routeOneWay} {
		t.Run(fault, func(t *testing.T) {
			if fault != routeSilent {
				tier.Long(t)
			}
			t.Parallel()
			w, routes := startRouted(t)

			// Ann earns gold throughout. Commits wait for the database, and none fails.
			var earned atomic.Int64
			var stop atomic.Bool
			ended := make(chan error, 1)
			go func() {
				var err error
				for err == nil && !stop.Load() {
					err = w.repo.DoWait(t.Context(), func(ctx context.Context) error {
						ann := ai.Find[TraderAI](w.repo, w.ann)
						ann.Gold++
						return ann.Commit(ctx)
					})
					earned.Add(1)
				}
				ended <- err
			}()
			earns := func() {
				before := earned.Load()
				w.until("commits return", func() bool { return earned.Load() > before+3 || len(ended) > 0 })
			}
			earns()
			require.Zero(t, w.holder())

			routes[0].set(fault)
			routes[1].set(fault)
			w.until("gamma has the role", func() bool { return w.holder() == 2 })
			earns()
			w.until("gamma leads", func() bool { return w.daemons[2].node.Leads() != 0 })
			for asked := range w.daemons {
				w.until("the status names who reaches the database", func() bool { return w.reached(asked) == "ok: gamma" })
			}

			routes[0].set("") // what the old role has sent arrives now
			routes[1].set("")
			w.until("all reach the database", func() bool { return w.reached(0) == "ok: alpha beta gamma" })
			earns()
			stop.Store(true)
			require.NoError(t, <-ended)
			require.Equal(t, 2, w.holder())
			require.NoError(t, w.caller.DoWait(t.Context(), func(ctx context.Context) error {
				row, err := ai.Load[TraderAI](ctx, w.caller, w.ann)
				if err == nil && row.Object.Gold != 100+earned.Load() {
					t.Errorf("the row has %d gold after %d commits", row.Object.Gold, earned.Load())
				}
				return err
			}))
		})
	}
}

func TestRoleStaysWhileNoDaemonReachesTheDatabase(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	w, routes := startRouted(t)
	role := w.daemons[0].hosting.databaseServer()
	for _, r := range routes {
		r.set(routeSilent)
	}
	w.until("the outage has lasted", func() bool { return w.daemons[0].cluster.pinger.silence() > 2*placement.LostTime })
	w.until("the status says so", func() bool { return w.reached(1) == "unreachable:" })
	for _, r := range routes {
		r.set("")
	}
	w.until("the database is back", func() bool { return w.reached(1) == "ok: alpha beta gamma" })
	require.Same(t, role, w.daemons[0].hosting.databaseServer())
}

func TestBusyPoolIsNoLostDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pinger
		var refusal atomic.Pointer[error]
		var dials atomic.Int64
		var busy atomic.Bool
		refusal.Store(new(error))
		p.note(nil, false)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		go p.run(ctx, func(ctx context.Context, fresh bool) error {
			if fresh {
				dials.Add(1)
				return *refusal.Load()
			}
			if busy.Load() {
				<-ctx.Done()
			}
			return ctx.Err()
		})
		time.Sleep(time.Minute)
		require.Zero(t, dials.Load(), "a pool that answers needs no other connection")
		busy.Store(true)
		for range 600 {
			time.Sleep(100 * time.Millisecond)
			require.Less(t, p.silence(), placement.DoubtTime)
		}
		refused := errors.New("no pg_hba.conf entry")
		refusal.Store(&refused)
		time.Sleep(placement.LostTime)
		require.Error(t, p.lost())
		require.Equal(t, refused, p.trouble())
	})
}

func TestLogNamesWhoReachesTheDatabase(t *testing.T) {
	var log strings.Builder
	alpha, beta := do.WellKnown(1), do.WellKnown(2)
	names := map[do.ID]string{alpha: "alpha", beta: "beta"}
	for _, r := range []placement.Reach{{Lost: []do.ID{alpha}, Reached: []do.ID{beta}}, {Lost: []do.ID{beta, alpha}}, {}} {
		logReach(slog.New(slog.NewTextHandler(&log, nil)), r, names, nil)
	}
	require.Regexp(t, `WARN.*some daemons cannot.* unreachable_from=\[alpha\] reachable_from=\[beta\]\n.*WARN.*no daemon reaches.*"\[alpha beta\]".*\n.*INFO.*all daemons reach`, log.String())
}

// Only a daemon that reaches the database can tell that a newcomer does not use a copy of it. One is enough.
func TestDaemonJoinsBesideOneThatHasLostTheDatabase(t *testing.T) {
	t.Parallel()
	w, routes := startRouted(t)
	join := func() error {
		cfg := w.daemons[0].given
		cfg.Data, cfg.NodeName, cfg.DB = t.TempDir(), "delta", w.database
		d, err := Start(t.Context(), cfg, slog.New(slog.DiscardHandler))
		if err != nil {
			return err
		}
		return d.Stop()
	}

	routes[2].set(routeRefused)
	require.NoError(t, join())

	routes[0].set(routeRefused)
	routes[1].set(routeRefused)
	require.ErrorContains(t, join(), "database is not available")
}
