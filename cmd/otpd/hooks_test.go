package main

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/uberdog"
	"github.com/otpd/otpd/uberdog/sessions"
)

// PorterUD stands at the door of a cluster.
type PorterUD struct {
	sessions.Sessions
	came chan do.Channel
	left chan sessions.Ended
}

func (p *PorterUD) OnConnect(ctx context.Context, c sessions.Client) (map[string]string, error) {
	p.came <- ai.CallerOf(ctx).Channel
	return map[string]string{"platform": c.Meta}, nil
}

func (p *PorterUD) OnEnd(e sessions.Ended) { p.left <- e }

// What a game keeps on a session is there after the session has moved to another daemon. When that one dies, the last one adopts
// the session, and the game hears of its end from there.
func TestGameHearsOfSessionsOfAllDaemons(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	var all []*server
	for range 3 {
		all = append(all, serve(t, t.TempDir(), clustered(db, "--shards=1", "--linger=5s")...))
	}
	porter := &PorterUD{came: make(chan do.Channel, 1), left: make(chan sessions.Ended, 1)}
	registry := do.NewRegistry()
	require.NoError(t, errors.Join(sessions.Register(registry), registry.Behave(func() *PorterUD { return porter })))
	game := joined(t, all[0].join, "door", registry, patience)
	require.NoError(t, uberdog.Serve(game, sessions.ID(), porter))
	drive(t, game.Run)

	player, err := client.Dial(t.Context(), all[2].addr, client.Config{
		Registry: registry, TLS: all[0].tls().TLS, Log: slog.New(slog.DiscardHandler), Meta: "ps5",
	})
	require.NoError(t, err)
	leave, _ := drive(t, player.Run)
	session := game.Session(<-porter.came)
	end(all[2], "")
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		data, err := session.Data(ctx)
		require.Equal(t, map[string]string{"platform": "ps5"}, data)
		return err
	}))

	has := func(s *server) bool { return s.metric(`otpd_sessions{agent="1"}`) > 0 }
	all[0].until(func() bool { return has(all[0]) || has(all[1]) }, "a daemon counts the player")
	agent, heir := all[0], all[1]
	if !has(agent) {
		agent, heir = heir, agent
	}
	protected(agent, heir)
	agent.kill()
	heir.until(func() bool { return heir.metric(`otpd_sessions_adopted_total{agent="1"}`) > 0 }, "it has the session")
	require.Empty(t, porter.left)
	leave()
	gone := <-porter.left
	require.Equal(t, "ps5", gone.Data["platform"])
}
