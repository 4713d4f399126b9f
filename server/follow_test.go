package server_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// Drummer sends numbered events of every kind, all the time.
type Drummer struct {
	do.Object
	Account do.ID                    `do:"required,db"`
	Beats   int32                    `do:"required"`
	Calls   int32                    `do:"required"`
	Loud    do.Event[int32]          `do:"broadcast"`
	Mixed   do.Event[int32]          `do:"ownrecv"` // every other one is in an update with Loud
	Direct  do.Event[int32]          `do:"broadcast"`
	ToAll   do.Event[int32]          `do:"broadcast"`
	Count   do.Call[struct{}, int32] `do:"ownsend"`
	March   do.Call[do.ID, bool]     `do:"ownsend"`
}

type DrummerAI struct{ Drummer }

func (d *DrummerAI) OnCount(struct{}) (int32, error) {
	d.Calls++
	return d.Calls, nil
}

func (d *DrummerAI) OnMarch(to do.ID) (bool, error) { return true, d.Move(do.Location{Parent: to}) }

func (d *DrummerAI) beat() error {
	d.Beats++
	if d.Beats%2 == 1 {
		return d.Mixed.Send(d.Beats)
	}

	n := d.Beats / 2
	return errors.Join(
		d.Mixed.Send(d.Beats), d.Loud.Send(n), d.Direct.SendTo(d.Owner(), n), d.ToAll.SendTo(do.AllClients(), n),
	)
}

func drumGame(name string, id do.ID) server.Game {
	return server.Game{
		Name: name, Restartable: true,
		Classes: func(r *do.Registry) error {
			return errors.Join(auth.Register(r), accounts.Register(r), r.Class(Province{}),
				r.Behave(func() *DrummerAI { return new(DrummerAI) }))
		},
		Start: func(repo *ai.Repository) (err error) {
			repo.Every(5*time.Millisecond, func(context.Context) (err error) {
				for _, d := range ai.FindAll[DrummerAI](repo) {
					err = errors.Join(err, d.beat())
				}
				return err
			})

			login := func(ctx context.Context, who auth.Identity) ([]ai.Place, error) {
				id, err := repo.CreateStored(ctx, &Drummer{Account: who.Account}, ai.Place{})
				return []ai.Place{{ID: id, At: do.Location{Parent: land}, NoAI: true}}, err
			}
			if id == land {
				_, err = accounts.Serve(repo, accounts.Config{Guests: true, Objects: login})
			}
			return err
		},
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			return repo.CreateWait(ctx, &Province{}, ai.Place{ID: id})
		},
	}
}

// listener is a player who checks that each series of events counts up by one.
type listener struct {
	t *testing.T
	c *client.Repository

	// Owned by the client's loop.
	own    *heardDrummer
	last   map[string]int32
	faults []string
}

type heardDrummer struct {
	Drummer
	by *listener
}

func (d *heardDrummer) OnLoud(n int32)   { d.by.hear(fmt.Sprint("Loud ", d.ID()), n) }
func (d *heardDrummer) OnMixed(n int32)  { d.by.hear("Mixed", n) }
func (d *heardDrummer) OnDirect(n int32) { d.by.hear("Direct", n) }
func (d *heardDrummer) OnToAll(n int32)  { d.by.hear(fmt.Sprint("ToAll ", d.ID()), n) }

func (l *listener) hear(series string, n int32) {
	if last, ok := l.last[series]; ok && n != last+1 {
		l.faults = append(l.faults, fmt.Sprintf("%s: %d after %d", series, n, last))
	}
	l.last[series] = n
}

func (l *listener) do(f func(context.Context) error) {
	l.t.Helper()
	require.NoError(l.t, l.c.DoWait(l.t.Context(), f))
}

// listenAt logs a player in, who watches both maps.
func listenAt(t *testing.T, s *server.Server, carrier client.Carrier) *listener {
	l, r := &listener{t: t, last: map[string]int32{}}, do.NewRegistry()
	require.NoError(t, errors.Join(auth.Register(r), r.Class(Province{}),
		r.Behave(func() *heardDrummer { return &heardDrummer{by: l} })))

	var err error
	cfg := client.Config{Registry: r, TLS: client.Pinned(s.Pin()), Carrier: carrier, Timeout: patience}
	l.c, err = client.Dial(t.Context(), s.Addr(), cfg)
	require.NoError(t, err)
	done := make(chan error, 1)
	go func() { done <- l.c.Run(t.Context()) }()
	t.Cleanup(func() { <-done })

	l.do(func(ctx context.Context) error {
		door, err := client.UberDOG[auth.Auth](l.c, auth.ID())
		if err != nil {
			return err
		}
		if _, err := door.Guest.Call(ctx, auth.Resumption{}); err != nil {
			return err
		}
		for _, id := range []do.ID{land, cave} {
			if _, err := l.c.AddInterest(id, 0); err != nil {
				return err
			}
		}
		l.own, err = client.AwaitOwn[heardDrummer](ctx, l.c)
		return err
	})
	return l
}

// playUntil makes calls until so many sessions have followed their avatars to a daemon, and all series go on.
func (l *listener) playUntil(s *server.Server, followed int) {
	l.t.Helper()
	var last map[string]int32
	deadline := time.Now().Add(5 * time.Minute) // an invitation can expire on a busy machine
	play := func() {
		require.True(l.t, time.Now().Before(deadline), "the session has not moved, or its events have stopped")
		time.Sleep(10 * time.Millisecond) // stays below the limit for frames
		var faults []string
		l.do(func(ctx context.Context) error {
			n, err := l.own.Count.Call(ctx, struct{}{})
			l.hear("Count", n)
			last, faults = maps.Clone(l.last), l.faults
			return err
		})
		require.Empty(l.t, faults)
	}

	for !hasFollowed(l.t, s, followed) {
		play()
	}
	play()
	for series, n := range last {
		for last[series] < n+10 {
			play()
		}
	}
}

func hasFollowed(t *testing.T, s *server.Server, n int) bool {
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+s.AdminAddr()+"/metrics", nil)
	require.NoError(t, err)
	answer, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer answer.Body.Close()

	text, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, answer.StatusCode)
	return strings.Contains(string(text), fmt.Sprintf("otpd_sessions_followed_total{agent=\"1\"} %d\n", n))
}

func (l *listener) march(to do.ID) {
	l.do(func(ctx context.Context) error {
		_, err := l.own.March.Call(ctx, to)
		return err
	})
}

func TestSessionFollowsItsAvatarAndMissesNothing(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, shards := range []string{"1", "3"} {
		t.Run("shards="+shards, func(t *testing.T) { followAvatars(t, shards) })
	}
}

func followAvatars(t *testing.T, shards string) {
	db := testpg.URL(t)
	start := func(role string) *server.Server {
		game := drumGame("land", land)
		game.OtherRoles = []server.Game{drumGame("cave", cave)}
		s, err := server.Start(t.Context(), game, freePorts(t.TempDir(), "--spread-roles", "--cluster", "--db", db,
			"--bus-token=a-token-of-this-test", "--migrate=auto", "--interests=any", "--workers=2",
			"--node-name", role, "--ai-roles", role, "--shards", shards)...)
		require.NoError(t, err)
		t.Cleanup(func() { _ = s.Stop() })
		return s
	}
	atLand, atCave := start("land"), start("cave")

	var all []*listener
	for i, carrier := range []client.Carrier{client.QUIC, client.WebSocket, client.QUIC} {
		all = append(all, listenAt(t, atCave, carrier))
		all[i].playUntil(atLand, i+1)
	}
	for i, l := range all {
		l.march(cave)
		l.playUntil(atCave, i+1)
	}
	for _, l := range all {
		l.playUntil(atLand, len(all)) // nobody has gone back
		l.do(func(context.Context) error {
			if want := 3 + 2*len(all); len(l.last) != want {
				return fmt.Errorf("want %d series, got %v", want, l.last)
			}
			return nil
		})
	}
}
