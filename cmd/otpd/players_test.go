package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// Hero is the object of an account. Visits counts the sessions that have ended.
type Hero struct {
	do.Object
	Account do.ID                 `do:"required,db,unique"`
	Gold    int64                 `do:"required,db,ownrecv"`
	Visits  int64                 `do:"required,db,ownrecv"`
	Mood    string                `do:"required,db,ownrecv"`
	Earn    do.Call[int64, int64] `do:"ownsend,rate=10000"`
}

// HeroAI changes the hero without saving it explicitly.
type HeroAI struct {
	Hero
	r *ai.Repository
}

// OnEarn returns the new amount of gold.
func (h *HeroAI) OnEarn(_ context.Context, n int64) (int64, error) {
	h.Gold += n
	return h.Gold, nil
}

// OnDelete is slow, so that a player can come back before it has returned.
func (h *HeroAI) OnDelete(ctx context.Context) error {
	if err := h.r.Sleep(ctx, rand.N(200*time.Millisecond)); err != nil {
		return err
	}
	h.Visits++
	return nil
}

// inn is a daemon, with a game that runs in the test's own process.
type inn struct {
	t *testing.T
	*server
}

// host serves accounts and heroes as one AI process, until the returned function ends it.
func (n *inn) host() (r *ai.Repository, end func()) {
	registry := do.NewRegistry()
	require.NoError(n.t, errors.Join(registry.Class(Hero{}), auth.Register(registry), accounts.Register(registry),
		registry.Behave(func() *HeroAI { return &HeroAI{r: r} })))
	r = joined(n.t, n.join, "inn", registry, 0)
	_, err := accounts.Serve(r, accounts.Config{
		Params: accounts.Cheap(), AddressBurst: -1, Burst: 1000, Log: slog.New(slog.DiscardHandler), ObjectsTime: patience,
		Objects: func(ctx context.Context, who auth.Identity) ([]ai.Place, error) { return heroOf(ctx, r, who) },
	})
	require.NoError(n.t, err)
	end, _ = drive(n.t, r.Run)
	return r, end
}

// heroOf returns the hero of an account, which it creates the first time.
func heroOf(ctx context.Context, r *ai.Repository, who auth.Identity) ([]ai.Place, error) {
	rows, err := ai.Query[Hero](ctx, r, "Account", who.Account, 1)
	if err != nil {
		return nil, err
	}
	if len(rows) > 0 {
		return []ai.Place{{ID: rows[0].ID}}, nil
	}
	h := do.New[Hero]()
	h.Account = who.Account
	id, err := r.CreateStored(ctx, h, ai.Place{})
	return []ai.Place{{ID: id}}, err
}

// path returns the network between one player and the daemon. Once it is cut, it is as if the player's machine had died.
func (n *inn) path() *linktest.Relay {
	to, err := net.ResolveUDPAddr("udp", n.addr)
	require.NoError(n.t, err)
	return linktest.NewRelay(n.t, to, 0)
}

// player returns how players connect with the daemon.
func (n *inn) player() client.Config {
	registry := do.NewRegistry()
	require.NoError(n.t, errors.Join(registry.Class(Hero{}), auth.Register(registry)))
	return client.Config{Registry: registry, TLS: n.tls().TLS, Log: slog.New(slog.DiscardHandler), Timeout: patience}
}

// guest is a player who has logged in once.
type guest struct {
	n     *inn
	r     *client.Repository
	hero  *Hero
	ended chan error // gets the error that ended the session
}

// visit logs a player in, creates the account the first time, and waits for the hero. addr may be that of a path.
func (n *inn) visit(addr, name string, cfg client.Config) *guest {
	n.t.Helper()
	g := &guest{n: n, ended: make(chan error, 1)}
	var err error
	g.r, err = client.Dial(n.t.Context(), addr, cfg)
	require.NoError(n.t, err)
	drive(n.t, func(ctx context.Context) error { g.ended <- g.r.Run(ctx); return nil })
	require.NoError(n.t, g.do(func(ctx context.Context) error {
		if err := login(ctx, g.r, name); err != nil {
			return err
		}
		g.hero, err = client.AwaitOwn[Hero](ctx, g.r)
		return err
	}))
	return g
}

func (g *guest) do(fn func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(g.n.t.Context(), patience)
	defer cancel()
	return g.r.DoWait(ctx, fn)
}

// earn makes calls of the hero.
func (g *guest) earn(calls int, n int64) {
	g.n.t.Helper()
	require.NoError(g.n.t, g.do(func(ctx context.Context) error {
		for range calls {
			if _, err := g.hero.Earn.Call(ctx, n); err != nil {
				return err
			}
		}
		return nil
	}))
}

// values returns the hero's fields as the player sees them.
func (g *guest) values() (h struct {
	Gold, Visits int64
	Mood         string
},
) {
	require.NoError(g.n.t, g.do(func(context.Context) error {
		h.Gold, h.Visits, h.Mood = g.hero.Gold, g.hero.Visits, g.hero.Mood
		return nil
	}))
	return h
}

// A player logs in, plays, vanishes without a goodbye, and comes back, sometimes at once, while the previous life of the hero is
// still ending. Acknowledged changes must be there, and so must changes that nobody saved explicitly. Each visit must end
// exactly once. The test uses one daemon, and two AI processes that share the logins. (K6, K7, rules 101, 131)
func TestK6PlayersVanishAndComeBack(t *testing.T) {
	for kind, args := range map[string][]string{"sqlite": nil, "postgres": {"--db=" + testpg.URL(t)}} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			data := t.TempDir()
			n := &inn{t: t, server: serve(t, data, args...)}
			one, _ := n.host()
			two, _ := n.host()
			var gold atomic.Int64 // the highest amount that was acknowledged
			const visits = 12
			for visit := range int64(visits) {
				path := n.path()
				g := n.visit(path.Addr(), "remy", n.player())
				was := g.values()
				require.Equal(t, visit, was.Visits, "each visit before has ended, and once")
				require.GreaterOrEqual(t, was.Gold, gold.Load(), "what was answered is there")
				if visit > 0 {
					require.Equal(t, fmt.Sprint("visit ", visit-1), was.Mood, "what nobody saved is there")
				}
				require.NoError(t, g.do(func(ctx context.Context) error {
					for range 20 {
						earned, err := g.hero.Earn.Call(ctx, 1)
						if err != nil {
							return err
						}
						gold.Store(earned)
					}
					return nil
				}))
				changed := 0
				for _, r := range []*ai.Repository{one, two} {
					require.NoError(t, r.DoWait(t.Context(), func(context.Context) error {
						for _, h := range ai.FindAll[HeroAI](r) {
							h.Mood = fmt.Sprint("visit ", visit) // without an explicit save
							changed++
						}
						return nil
					}))
				}
				require.Equal(t, 1, changed, "one process runs the hero")
				leaving := make(chan struct{})
				require.NoError(t, g.r.Do(func(ctx context.Context) error {
					close(leaving)
					for { // so that there is always a call under way
						earned, err := g.hero.Earn.Call(ctx, 1)
						if err != nil {
							return err
						}
						gold.Store(earned)
					}
				}))
				<-leaving
				time.Sleep(rand.N(20 * time.Millisecond)) // vanish at a random moment
				path.Cut(true)
			}
		})
	}
}

// The daemon dies while a player is logged in. Afterwards no object may belong to a lost session, and the next login must not
// have to wait.
func TestK6DaemonDiesWithThePlayersThere(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	n := &inn{t: t, server: serve(t, data)}
	_, end := n.host()
	g := n.visit(n.path().Addr(), "remy", n.player())
	g.earn(2, 5)
	n.kill()
	end()
	n.server = serve(t, data)
	n.host()
	g = n.visit(n.path().Addr(), "remy", n.player())
	require.EqualValues(t, 10, g.values().Gold)
}
