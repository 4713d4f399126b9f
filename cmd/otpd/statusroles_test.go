package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/commands"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
	gameserver "github.com/otpd/otpd/server"
)

// statusText is what `otpd status` prints.
func (s *server) statusText() string {
	s.t.Helper()
	return start(s.t, nil, otpd(s.t), "status", "--data="+s.data).succeeds().out.String()
}

// takeRole runs an AI that has the role "tavern", or waits for it, until stop is called.
func takeRole(t *testing.T, s *server, name string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Square{}))
	go func() {
		defer close(done)
		if r, err := ai.Connect(ctx, ai.Config{URL: s.join, Registry: registry, Name: name, Role: "tavern", Build: name + "-1.0", Log: slog.New(slog.DiscardHandler)}); err == nil {
			_ = r.Run(ctx) // the status tells whether it ran
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}

func TestStatusShowsWhoHasARoleAndWhoWaits(t *testing.T) {
	t.Parallel()
	s := serve(t, t.TempDir())
	has := func(active, standbys float64) {
		t.Helper()
		s.until(func() bool {
			return s.metric(`otpd_role_active{role="tavern"}`) == active && s.metric(`otpd_role_standbys{role="tavern"}`) == standbys
		}, "%v active, %v waiting", active, standbys)
	}
	stopFirst := takeRole(t, s, "west")
	has(1, 0)
	require.Contains(t, s.statusText(), "AI role tavern: west is active; no standby\n")
	stopSecond := takeRole(t, s, "east")
	has(1, 1)
	require.Contains(t, s.statusText(), "AI processes: east, west\nAI role tavern: west is active; standby: east\n")
	require.Regexp(t, `AI east: build east-1.0, schema [0-9a-f]{8} \(newest\)\nAI west: build west-1.0`, s.statusText())
	require.Regexp(t, `west-1.0 +[0-9a-f]{8} \(newest\)`, start(t, nil, otpd(t), "ais", "--data="+s.data).succeeds().out.String())
	stopFirst()
	has(1, 0)
	require.Contains(t, s.statusText(), "AI role tavern: east is active; no standby\n")
	stopSecond()
	has(0, 0)
	require.Empty(t, s.status().AIRoles)
	require.Zero(t, s.metric("otpd_nodes_dead_total"), "both have left in order")
}

// A daemon is frozen until the other one has taken over. It ends when it wakes, and stays in the status. Then the database goes away.
func TestStatusAndMetricsShowTrouble(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	pg := testpg.Own(t)
	db := pg.URL()
	alpha := serve(t, t.TempDir(), clustered(db, "--node-name=alpha")...)
	beta := serve(t, t.TempDir(), clustered(db, "--node-name=beta")...)
	beta.until(func() bool { return beta.metric("otpd_partitions") >= 4 }, "it has its share")
	require.Contains(t, beta.statusText(), "database: PostgreSQL, ok\n")
	require.Equal(t, []float64{2, 1}, []float64{beta.metric("otpd_daemons"), alpha.metric("otpd_leader") + beta.metric("otpd_leader")})
	require.Zero(t, alpha.metric("otpd_partitions_lost_total")+beta.metric("otpd_partitions_lost_total"))

	balanced(alpha, beta) // or alpha would wait for the only copy of a shard
	beta.signal(syscall.SIGSTOP)
	alpha.until(func() bool { return alpha.metric("otpd_partitions") == 9 }, "it has taken over")
	require.Equal(t, []float64{1, 1}, []float64{alpha.metric("otpd_daemons"), alpha.metric("otpd_nodes_dead_total")})
	require.Equal(t, 1, beta.signal(syscall.SIGCONT).wait())
	require.True(t, slices.ContainsFunc(alpha.status().Daemons, func(d daemon.DaemonStatus) bool {
		return d.Name == "beta" && d.State == daemon.StateDead
	}))

	require.NoError(t, pg.Kill())
	require.Contains(t, alpha.statusText(), "database: PostgreSQL, unreachable")
}

func TestStatusShowsTheRoleOfAGameInTheDaemon(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	s, err := gameserver.Start(t.Context(), gameserver.Game{Name: "tavern", Classes: func(r *do.Registry) error { return r.Class(Square{}) }},
		"--data="+t.TempDir(), "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0", "--node-name=alpha", "--log-level=error")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	takeRole(t, &server{join: s.JoinURL()}, "spare")
	var status daemon.Status
	require.Eventually(t, func() bool {
		_, text := page("http://" + s.AdminAddr() + "/status")
		return json.Unmarshal([]byte(text), &status) == nil && len(status.Processes) == 1
	}, patience, 10*time.Millisecond)
	var text strings.Builder
	require.NoError(t, commands.PrintStatus(&text, &status))
	require.Contains(t, text.String(), "AI role tavern: alpha is active; standby: spare\n")
}

// The daemon that is asked is not the one with the pool's seats.
func TestStatusShowsPoolsAndFailedStarts(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	db := testpg.URL(t)
	whole := func(name string, game gameserver.Game) *gameserver.Server {
		s, err := gameserver.Start(t.Context(), game, "--data="+t.TempDir(), "--cluster", "--db="+db, "--migrate=auto",
			"--bus-token=secret", "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0",
			"--node-name="+name)
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, s.Stop()) })
		return s
	}
	pool := gameserver.Game{
		Name: "caves", AI: ai.Config{Pool: true}, Classes: func(r *do.Registry) error { return r.Class(Square{}) },
		Restore: func(ctx context.Context, repo *ai.Repository) error {
			root := do.New[Square]()
			if err := repo.CreateWait(ctx, root, ai.Place{}); err != nil {
				return err
			}
			return repo.Create(do.New[Square](), do.Location{Parent: root.ID(), Zone: 1})
		},
	}
	alpha := whole("alpha", pool)

	fail := func(*ai.Repository) error { return errors.New("wrong password hunter2") }
	broken := gameserver.Game{Name: "tavern", Classes: pool.Classes, Start: fail}
	broken.OtherRoles = []gameserver.Game{{Name: "mines", AI: pool.AI, Classes: pool.Classes, Start: fail}}
	url := "http://" + whole("beta", broken).AdminAddr() + "/status"

	for _, pool.Name = range []string{"caves", "arenas"} {
		game, ended := pool, make(chan error)
		go func() { ended <- game.Run(t.Context(), ai.Config{URL: alpha.JoinURL(), Name: game.Name + "-1"}) }()
		t.Cleanup(func() { <-ended })
	}

	require.EventuallyWithT(t, func(t *assert.CollectT) {
		var status daemon.Status
		var text strings.Builder
		_, body := page(url)
		require.NoError(t, json.Unmarshal([]byte(body), &status))
		require.NoError(t, commands.PrintStatus(&text, &status))
		require.Contains(t, text.String(), `AI role tavern: no process is active; no standby
AI pool arenas: arenas-1, instances: 1, objects: 2
AI pool caves: alpha, instances: 1, objects: 2
AI pool caves: caves-1, instances: 1, objects: 2
AI pool mines: no process is active
`)
		require.Regexp(t, `AI role tavern failed to start on beta .*\(restart that daemon\): .*hunter2`, text.String())
		require.Contains(t, text.String(), "AI pool mines failed to start on beta")
	}, patience, 50*time.Millisecond)

	proxied, err := http.NewRequest(http.MethodGet, url, nil)
	require.NoError(t, err)
	proxied.Header.Set("X-Forwarded-For", "192.0.2.1")
	answer, err := http.DefaultClient.Do(proxied)
	require.NoError(t, err)
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	require.NoError(t, err)
	require.Contains(t, string(body), "failed_starts")
	require.NotContains(t, string(body), "hunter2")
}

func TestStatusShowsAStartThatHangs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	blocked, release := context.WithCancel(t.Context())
	defer release()
	game := gameserver.Game{
		Name: "tavern", Classes: func(r *do.Registry) error { return r.Class(Square{}) },
		Start: func(*ai.Repository) error { <-blocked.Done(); return nil },
	}

	s, err := gameserver.Start(t.Context(), game, "--data="+t.TempDir(), "--cluster", "--db="+testpg.URL(t),
		"--migrate=auto", "--bus-token=secret", "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })

	shows := func(hangs bool) {
		require.EventuallyWithT(t, func(t *assert.CollectT) {
			var status daemon.Status
			var text strings.Builder
			_, body := page("http://" + s.AdminAddr() + "/status")
			require.NoError(t, json.Unmarshal([]byte(body), &status))
			require.NoError(t, commands.PrintStatus(&text, &status))
			require.Equal(t, hangs, strings.Contains(text.String(), "AI role tavern is still starting on"))

			_, metrics := page("http://" + s.AdminAddr() + "/metrics")
			require.Equal(t, hangs, strings.Contains(metrics, `otpd_role_start_failed{role="tavern"} 1`))
		}, patience+10*time.Second, 200*time.Millisecond)
	}
	shows(true)
	release()
	shows(false)
}
