package ai_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog"
)

type Kiosk struct {
	do.Object `do:"manualrow"`
	Sold      int32                   `do:"ram,db"`
	Sell      do.Call[string, string] `do:"ai"`
	Knock     do.Event[string]        `do:"airecv"`
}

type KioskAI struct {
	Kiosk
	knocks []string
}

func (k *KioskAI) OnSell(item string) (string, error) {
	k.Sold++
	return "one " + item, nil
}

func (k *KioskAI) OnKnock(who string) { k.knocks = append(k.knocks, who) }

// Lobby tells who has handled a call.
type Lobby struct {
	do.Object
	Settle do.Call[string, bool]   `do:"clsend"`
	Join   do.Call[string, string] `do:"clsend"`
}

var lobbyID = do.WellKnown(77)

type LobbyUD struct {
	Lobby
	repo   *ai.Repository
	region string
	caller do.Channel
}

func (l *LobbyUD) OnSettle(ctx context.Context, region string) (bool, error) {
	return true, l.repo.Session(ai.CallerOf(ctx).Channel).Set(ctx, "region", region)
}

func (l *LobbyUD) OnJoin(ctx context.Context, _ string) (string, error) {
	l.caller = ai.CallerOf(ctx).Channel
	return l.region, nil
}

func hookClasses(t *testing.T) *do.Registry {
	r := do.NewRegistry()
	require.NoError(t, r.UberDOG(lobbyID, Lobby{}, true))
	require.NoError(t, r.Behave(func() *LobbyUD { return &LobbyUD{} }))
	require.NoError(t, r.Behave(func() *KioskAI { return &KioskAI{} }))
	return r
}

// T22.
func TestMiddlewareRunsAroundHandlers(t *testing.T) {
	w := otpdtest.New(t, hookClasses(t))
	kiosk := do.New[KioskAI]()
	var seen []string
	var logged strings.Builder
	cfg := ai.Config{Registry: hookClasses(t), Name: "game", Log: slog.New(slog.NewTextHandler(&logged, nil))}
	r, err := ai.Connect(w.Context("game"), cfg)
	require.NoError(t, err)
	w.Do(r, func(context.Context) error {
		r.Use(func(ctx context.Context, in ai.Invocation, next ai.Next) (any, error) {
			if in.Arg == "dynamite" {
				return nil, errors.New("not for sale")
			}
			reply, err := next(ctx, strings.ToLower(in.Arg.(string)))
			seen = append(seen, fmt.Sprint(in.Class, ".", in.Field, " ", in.Object, " ", in.Arg, ": ", reply))
			return reply, err
		})
		r.Use(func(ctx context.Context, in ai.Invocation, next ai.Next) (any, error) {
			if in.Arg == "number" {
				return next(ctx, 7)
			}
			reply, err := next(ctx, in.Arg)
			switch in.Arg {
			case "tea":
				return reply.(string) + ", please", err
			case "regret":
				return nil, errors.New("taken back")
			case "nothing":
				return nil, nil
			}
			return reply, err
		})
		return r.CreateAs(kiosk, ai.Place{ID: do.WellKnown(1)})
	})
	buyer := w.AI("buyer")
	var remote *Kiosk
	w.Do(buyer, func(ctx context.Context) (err error) {
		remote, err = ai.Remote[Kiosk](ctx, buyer, kiosk.ID())
		return err
	})
	got, err := otpdtest.Call(buyer, &remote.Sell, "TEA")
	require.NoError(t, err)
	require.Equal(t, "one tea, please", got)
	w.Do(buyer, func(context.Context) error { return remote.Knock.Send("ANN") })
	w.Settle()
	require.Equal(t, []string{"ann"}, kiosk.knocks)
	require.Equal(t, []string{"Kiosk.Sell #1 TEA: one tea, please", "Kiosk.Knock #1 ANN: <nil>"}, seen)

	for item, want := range map[string]string{
		"dynamite": "not for sale", "regret": "taken back", "number": "internal error", "nothing": "internal error",
	} {
		_, err := otpdtest.Call(buyer, &remote.Sell, item)
		require.ErrorContains(t, err, want)
		require.EqualValues(t, 1, kiosk.Sold, "what the method did is undone")
	}
	require.Contains(t, logged.String(), "the argument has type int, want string")
	require.Contains(t, logged.String(), "the reply has type <nil>, want string")
}

// T14.
func TestRouteChoosesTheProcess(t *testing.T) {
	w := otpdtest.New(t, hookClasses(t))
	lobbies := map[string]*LobbyUD{}
	chosen := 0
	serve := func(region string) {
		w.AI(region, func(_ context.Context, r *ai.Repository) error {
			choose := func(ctx context.Context, call ai.Invocation) (string, error) {
				chosen++
				switch {
				case call.Field != "Join":
					return "", nil
				case call.Arg == "mars":
					return "", errors.New("too far")
				case call.Arg != "":
					return call.Arg.(string), nil
				}
				data, err := r.Session(ai.CallerOf(ctx).Channel).Data(ctx)
				return data["region"], err
			}
			require.ErrorContains(t, r.Route(lobbyID, region, choose), "call Serve first")
			lobbies[region] = &LobbyUD{repo: r, region: region}
			return errors.Join(uberdog.Serve(r, lobbyID, lobbies[region]), r.Route(lobbyID, region, choose))
		})
	}
	regions := []string{"asia", "europe", "africa"}
	for _, region := range regions {
		serve(region)
	}
	var join func(string) (string, error)
	play := func(name string) {
		c := w.Client(name)
		lobby, err := client.UberDOG[Lobby](c, lobbyID)
		require.NoError(t, err)
		join = func(arg string) (string, error) { return otpdtest.Call(c, &lobby.Join, arg) }
		for _, home := range regions {
			_, err = otpdtest.Call(c, &lobby.Settle, home)
			require.NoError(t, err)
			for arg, want := range map[string]string{"": home, "asia": "asia"} {
				chosen = 0
				got, err := join(arg)
				require.NoError(t, err)
				require.Equal(t, want, got)
				require.Equal(t, 1, chosen, "a call is routed once")
				require.Equal(t, do.KindSession, lobbies[want].caller.Kind, "the caller stays the client")
			}
		}
	}
	play("ann")
	_, err := join("mars")
	require.ErrorContains(t, err, "too far")
	began := w.Now()
	_, err = join("atlantis")
	require.ErrorIs(t, err, ai.CodeNoAI)
	require.Less(t, w.Now().Sub(began), time.Second, "nobody waits for the deadline")

	w.RestartDaemon()
	play("bob")
}

// T24.
func TestOnStopRunsBeforeTheProcessLeaves(t *testing.T) {
	c := testcluster.New(t)
	r, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: hookClasses(t), Log: c.Log})
	require.NoError(t, err)
	kiosk := do.New[KioskAI]()
	require.NoError(t, r.CreateAs(kiosk, ai.Place{ID: do.WellKnown(1)}))
	var order []string
	r.OnStop(func(ctx context.Context) error {
		order = append(order, "first")
		ai.Find[KioskAI](r, kiosk.ID()).Sold = 9
		if err := r.Await(ctx, &kiosk.Object); err != nil {
			return err
		}
		order = append(order, fmt.Sprint("the server has ", len(c.Truth())))
		return nil
	})
	failure := errors.New("the printer is on fire")
	r.OnStop(func(ctx context.Context) error {
		order = append(order, "second")
		return errors.Join(r.Sleep(ctx, time.Millisecond), failure)
	})
	ctx, stop := context.WithCancel(t.Context())
	require.NoError(t, r.Do(func(ctx context.Context) error {
		defer stop()
		order = append(order, "start")
		return r.Await(ctx, &kiosk.Object)
	}))
	require.ErrorIs(t, r.Run(ctx), failure)
	require.Equal(t, []string{"start", "second", "first", "the server has 1"}, order)
}

func TestOnStopHasFiveSeconds(t *testing.T) {
	w := otpdtest.New(t, hookClasses(t))
	var ended error
	var took time.Duration
	w.Start("game", func(ctx context.Context) error {
		r, err := ai.Connect(ctx, ai.Config{Registry: hookClasses(t)})
		if err != nil {
			return err
		}
		r.OnStop(func(context.Context) error { return errors.New("there was no time for this one") })
		r.OnStop(func(ctx context.Context) error {
			for r.Sleep(context.WithoutCancel(ctx), time.Second) == nil {
				took += time.Second
			}
			return nil
		})
		over, cancel := context.WithCancel(ctx)
		cancel()
		ended = r.Run(over)
		return nil
	})
	w.Advance(time.Minute)
	require.EqualError(t, ended, "ai: OnStop: context deadline exceeded")
	require.Equal(t, 5*time.Second, took)
}

// E8: a game decides for itself when a client counts as gone.
func TestAGameHasItsOwnHeartbeatCheck(t *testing.T) {
	w := otpdtest.New(t, hookClasses(t))
	lobby := &LobbyUD{}
	w.AI("game", func(_ context.Context, r *ai.Repository) error {
		lastCall := map[do.Channel]time.Time{}
		r.Use(func(ctx context.Context, in ai.Invocation, next ai.Next) (any, error) {
			lastCall[ai.CallerOf(ctx).Channel] = r.Now()
			return next(ctx, in.Arg)
		})
		r.Every(time.Second, func(context.Context) (err error) {
			for session, at := range lastCall {
				if r.Now().Sub(at) > 10*time.Second {
					delete(lastCall, session)
					err = errors.Join(err, r.Session(session).Eject(500, "idle"))
				}
			}
			return err
		})
		return uberdog.Serve(r, lobbyID, lobby)
	})
	c := w.Client("ann")
	l, err := client.UberDOG[Lobby](c, lobbyID)
	require.NoError(t, err)
	for range 3 {
		_, err = otpdtest.Call(c, &l.Join, "")
		require.NoError(t, err)
		w.Advance(9 * time.Second)
	}
	w.Advance(3 * time.Second)
	require.ErrorContains(t, c.Poll(), "idle")
}
