package daemon

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"net/url"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// Clerk has a call for each thing that a handler can wait for.
type Clerk struct {
	do.Object
	Seen   int64               `do:"ram"`
	Gold   int64               `do:"required,db"`
	Look   do.Call[int8, int8] `do:"clsend"`
	Pay    do.Call[int8, int8] `do:"clsend"`
	Record do.Call[int8, int8] `do:"clsend"`
	Sell   do.Call[int8, int8] `do:"clsend"`
}

type Receipt struct {
	do.Object
	Gold int64 `do:"required,db"`
}

type ClerkAI struct {
	Clerk
	repo **ai.Repository
}

func (c *ClerkAI) OnLook(int8) (int8, error) {
	c.Seen++
	return 0, nil
}

func (c *ClerkAI) OnPay(int8) (int8, error) {
	c.Gold++
	return 0, nil
}

func (c *ClerkAI) OnRecord(int8) (int8, error) {
	_, err := ai.Insert(*c.repo, do.New[Receipt]())
	return 0, err
}

// OnSell is OnRecord with a change of the clerk's own row.
func (c *ClerkAI) OnSell(int8) (int8, error) {
	c.Gold++
	return c.OnRecord(0)
}

// distance relays connections, and delays each direction by half of a round trip.
type distance struct{ roundTrip atomic.Int64 }

func (d *distance) relay(t *testing.T, network, to string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			far, err := net.Dial(network, to)
			if err != nil {
				_ = near.Close()
				continue
			}
			go d.pass(far, near)
			go d.pass(near, far)
		}
	}()
	return l.Addr().String()
}

func (d *distance) pass(to, from net.Conn) {
	type chunk struct {
		bytes []byte
		due   time.Time
	}
	underWay := make(chan chunk, 1024)
	defer close(underWay)
	go func() {
		defer to.Close()
		for c := range underWay {
			time.Sleep(time.Until(c.due)) // the link's delay
			_, _ = to.Write(c.bytes)      // the other direction notices the end
		}
	}()
	for {
		b := make([]byte, 16<<10)
		n, err := from.Read(b)
		if err != nil {
			return
		}
		underWay <- chunk{b[:n], time.Now().Add(time.Duration(d.roundTrip.Load() / 2))}
	}
}

// The table of docs/operations/scaling.md. Alpha owns the world and has the database role, and beta is the standby. The player is a
// repository in a daemon's process, whose calls take the way of an agent's.
func TestRoundTrips(t *testing.T) {
	tier.Long(t)
	const roundTrip = 60 * time.Millisecond
	var daemons, database distance
	direct := testpg.URL(t)
	db, err := url.Parse(direct)
	require.NoError(t, err)
	q := db.Query()
	db.Host = database.relay(t, "unix", filepath.Join(q.Get("host"), ".s.PGSQL.5432"))
	q.Del("host")
	q.Set("sslmode", "disable")
	db.RawQuery = q.Encode()
	begin := func() *Daemon {
		d, err := Start(t.Context(), Config{
			Listen: "127.0.0.1:0", Bus: "127.0.0.1:0", Data: t.TempDir(), Dev: true, Migrate: "auto", Partitions: 4, Shards: 1, Agents: 1,
			DB: db.String(), Cluster: true, BusToken: "secret", World: "never", Interests: "any",
		}, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		t.Cleanup(func() { _ = d.Stop() })
		return d
	}
	alpha := begin()
	conn, err := pgx.Connect(t.Context(), direct)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), "UPDATE otpd_daemon SET route = $1", daemons.relay(t, "tcp", alpha.node.RouteAddr()))
	require.NoError(t, errors.Join(err, conn.Close(t.Context())))
	beta := begin()
	(&wholeServer{Daemon: alpha}).awaitStandby(t)

	join := func(d *Daemon) (repo *ai.Repository) {
		r := do.NewRegistry()
		require.NoError(t, errors.Join(r.Class(Tally{}), r.Class(Receipt{}), r.Behave(func() *ClerkAI { return &ClerkAI{repo: &repo} })))
		repo, err := ai.Connect(t.Context(), ai.Config{Director: d.director, Registry: r, Timeout: time.Minute, Log: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		var running sync.WaitGroup
		running.Go(func() { _ = repo.Run(t.Context()) })
		t.Cleanup(running.Wait)
		return repo
	}
	for i, c := range []struct {
		name         string
		game, player *Daemon
		far          *distance
		want         [3]int // a call in memory, with a stored field, and with Insert
	}{
		{"game and player at the owner", alpha, alpha, &daemons, [3]int{2, 3, 3}},
		{"player elsewhere", alpha, beta, &daemons, [3]int{3, 4, 4}},
		{"game elsewhere", beta, alpha, &daemons, [3]int{3, 4, 4}},
		{"both elsewhere", beta, beta, &daemons, [3]int{4, 5, 5}},
		{"database", alpha, alpha, &database, [3]int{0, 4, 5}},
	} {
		game, player, at := join(c.game), join(c.player), do.Location{Parent: do.WellKnown(uint64(10 + i)), Zone: 1}
		var id do.ID
		require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) (err error) {
			if err = game.CreateWait(ctx, do.New[Tally](), ai.Place{ID: at.Parent}); err == nil {
				id, err = game.CreateStored(ctx, do.New[Clerk](), ai.Place{})
			}
			if err == nil {
				_, err = game.Activate(ctx, id, ai.Place{At: at})
			}
			return err
		}))
		var got [3]int
		require.NoError(t, player.DoWait(t.Context(), func(ctx context.Context) error {
			view, err := player.AddInterest(at.Parent, at.Zone)
			if err == nil {
				err = view.Wait(ctx)
			}
			if err != nil {
				return err
			}
			clerk := ai.Find[ClerkAI](player, id)
			for i, call := range []*do.Call[int8, int8]{&clerk.Look, &clerk.Pay, &clerk.Record} {
				for n := 0; n < 20 && err == nil; n++ { // each connection prepares its statements
					_, err = call.Call(ctx, 0)
				}
				c.far.roundTrip.Store(int64(roundTrip))
				got[i] = math.MaxInt
				for n := 0; n < 30 && err == nil && got[i] > c.want[i]; n++ { // load only adds time
					began := time.Now()
					_, err = call.Call(ctx, 0)
					got[i] = min(got[i], int(time.Since(began)/roundTrip))
				}
				c.far.roundTrip.Store(0)
			}
			return err
		}))
		assert.Equal(t, c.want, got, c.name)
	}

	// A hundred handlers of different players share their round trips to the database.
	game, player, at := join(alpha), join(alpha), do.Location{Parent: do.WellKnown(20), Zone: 1}
	ids := make([]do.ID, 100)
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		err := game.CreateWait(ctx, do.New[Tally](), ai.Place{ID: at.Parent})
		for i := 0; i < len(ids) && err == nil; i++ {
			if ids[i], err = game.CreateStored(ctx, do.New[Clerk](), ai.Place{}); err == nil {
				_, err = game.Activate(ctx, ids[i], ai.Place{At: at})
			}
		}
		return err
	}))
	require.NoError(t, player.DoWait(t.Context(), func(ctx context.Context) error {
		view, err := player.AddInterest(at.Parent, at.Zone)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}))
	database.roundTrip.Store(int64(roundTrip))
	defer database.roundTrip.Store(0)
	for name, call := range map[string]func(*ClerkAI) *do.Call[int8, int8]{
		"insert":            func(c *ClerkAI) *do.Call[int8, int8] { return &c.Record },
		"insert and change": func(c *ClerkAI) *do.Call[int8, int8] { return &c.Sell },
	} {
		const most = 20
		got := math.MaxInt
		for n := 0; n < 10 && got > most; n++ {
			var calls sync.WaitGroup
			began := time.Now()
			for _, id := range ids {
				calls.Go(func() {
					assert.NoError(t, player.DoWait(t.Context(), func(ctx context.Context) error {
						_, err := call(ai.Find[ClerkAI](player, id)).Call(ctx, 0)
						return err
					}))
				})
			}
			calls.Wait()
			got = min(got, int(time.Since(began)/roundTrip))
		}
		t.Logf("100 handlers that %s: %d round trips", name, got)
		assert.LessOrEqual(t, got, most, name)
	}
}
