package sessions_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/sessions"
	"github.com/otpd/otpd/wire"
)

// DoorUD stands at the door: it lets version 2 in, gives each session an account, and writes down what it hears.
type DoorUD struct {
	sessions.Sessions
	repo  *ai.Repository
	heard chan any
}

func (d *DoorUD) OnConnect(ctx context.Context, c sessions.Client) (map[string]string, error) {
	if c.Version != "2" {
		return nil, sessions.Refuse(501, "version 2 is out")
	}
	session := d.repo.Session(ai.CallerOf(ctx).Channel)
	err := errors.Join(session.Set(ctx, "team", "red"), session.SetClientID(ctx, account), session.Establish(ctx))
	return map[string]string{"platform": c.Meta, "carrier": c.Carrier}, err
}

func (d *DoorUD) OnLogin(ctx context.Context, who do.ID) error {
	data, err := d.repo.Session(ai.CallerOf(ctx).Channel).Data(ctx)
	d.heard <- who
	d.heard <- data
	return err
}

func (d *DoorUD) OnEnd(e sessions.Ended) { d.heard <- e }

var account = do.NewID(0, 1, 1)

// A client is refused with the game's own number, another one is let in, and the game hears of its login and its end.
func TestGameHearsOfSessions(t *testing.T) {
	c := testcluster.New(t)
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(sessions.Register(registry), registry.Behave(func() *DoorUD { return &DoorUD{} })))
	repo, err := ai.Connect(t.Context(), ai.Config{Director: c.Director, Registry: registry, Log: c.Log})
	require.NoError(t, err)
	door := &DoorUD{repo: repo, heard: make(chan any, 10)}
	require.NoError(t, uberdog.Serve(repo, sessions.ID(), door))
	c.RunAI(repo)
	dial := func(version string) (*client.Repository, error) {
		classes := do.NewRegistry()
		require.NoError(t, sessions.Register(classes))
		return client.Dial(t.Context(), c.Addr, client.Config{
			Registry: classes, TLS: client.Pinned(c.Pin), Log: c.Log, Timeout: time.Minute, Version: version, Meta: "ps5",
		})
	}

	_, err = dial("1")
	var eject *client.EjectError
	require.ErrorAs(t, err, &eject)
	require.Equal(t, client.EjectError{Reason: 501, Text: "version 2 is out"}, *eject)
	require.Equal(t, wire.AdviceStay, eject.Reason.Info().Advice)

	player, err := dial("2")
	require.NoError(t, err)
	require.Equal(t, account, <-door.heard)
	require.Equal(t, map[string]string{"team": "red"}, <-door.heard)
	require.Equal(t, wire.StateEstablished, player.Session().State)
	player.Close()
	require.Equal(t, sessions.Ended{Account: account, Data: map[string]string{"platform": "ps5", "carrier": "quic", "team": "red"}}, <-door.heard)
}

// SlowUD asks somebody else about each client.
type SlowUD struct {
	sessions.Sessions
	repo  *ai.Repository
	takes time.Duration
	asked int
}

func (s *SlowUD) OnConnect(ctx context.Context, _ sessions.Client) (map[string]string, error) {
	s.asked++
	return nil, s.repo.Sleep(ctx, s.takes)
}

// A client waits while the game decides, and is told to come again if that takes too long.
func TestGameTakesItsTime(t *testing.T) {
	t.Parallel()
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(sessions.Register(registry), registry.Behave(func() *SlowUD { return &SlowUD{} })))
	w := otpdtest.New(t, registry)
	slow := &SlowUD{takes: 8 * time.Second}
	slow.repo = w.AI("game", func(_ context.Context, r *ai.Repository) error { return uberdog.Serve(r, sessions.ID(), slow) })
	w.Client("flippy")
	require.Equal(t, 1, slow.asked)

	slow.takes = time.Minute
	_, err := client.Dial(w.Context("duke"), "", client.Config{Registry: registry})
	var eject *client.EjectError
	require.ErrorAs(t, err, &eject)
	require.Equal(t, wire.ReasonNotReady, eject.Reason)
}
