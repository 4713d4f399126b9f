package main

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/wire"
)

// fronted starts a daemon that has only agents, and leads, and two that have everything else as well. The game joins by one of those.
func fronted(t *testing.T) (front *server, back *inn) {
	db := testpg.URL(t)
	front = launch(t, t.TempDir(), clustered(db, "--roles=agent", "--shards=1")...)
	front.says("waiting for a daemon with this role")
	back = &inn{t: t, server: serve(t, t.TempDir(), clustered(db, "--shards=1")...)}
	serve(t, t.TempDir(), clustered(db, "--shards=1")...)
	return front.ready(), back
}

// The daemon of some players is killed. They have dialed no other, and have no Login to run again. They go on with the same sessions and
// heroes, except for the one who is kicked before the others have noticed the death.
func TestSessionsOutliveTheirDaemon(t *testing.T) {
	t.Parallel()
	front, n := fronted(t)
	game, _ := n.host()
	var guests []*guest
	for _, name := range []string{"quic", "websocket", "kicked"} {
		cfg := n.player()
		if name != "kicked" {
			cfg.Carrier = client.Carrier(name)
		}
		guests = append(guests, n.visit(front.addr, name, cfg))
	}
	var sessions []do.ID
	for _, g := range guests {
		g.earn(1, 5)
		require.NoError(t, g.do(func(context.Context) error { sessions = append(sessions, g.r.Session().ID); return nil }))
	}

	front.kill()
	killed := time.Now()
	require.NoError(t, game.DoWait(t.Context(), func(context.Context) error {
		return game.Session(do.Session(sessions[2])).Eject(wire.ReasonKicked, "cheating")
	}))
	for i, g := range slices.Backward(guests[:2]) {
		require.NoError(t, g.do(func(ctx context.Context) error {
			gold, err := g.hero.Earn.Call(ctx, 0)
			if errors.Is(err, client.CodeLinkLost) {
				gold, err = g.hero.Earn.Call(ctx, 0)
			}
			t.Logf("by %s after %v", g.r.Carrier(), time.Since(killed))
			if err == nil && (gold != 5 || g.hero.Visits != 0 || g.r.Session().ID != sessions[i]) {
				err = errors.New("this is another visit")
			}
			return err
		}))
		g.earn(1, 5)
		require.EqualValues(t, 10, g.values().Gold)
	}
	var eject *client.EjectError
	n.until(func() bool { return len(guests[2].ended) > 0 }, "the kick arrives")
	require.ErrorAs(t, <-guests[2].ended, &eject)
	require.Equal(t, wire.ReasonKicked, eject.Reason)
}
