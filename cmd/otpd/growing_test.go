package main

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/testpg"
)

// The commands and settings come from the page. A porter's bag is in his row, and his hand only in memory.
func TestPageLeadsFromOneDaemonToACluster(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/operations/cluster.md")
	require.NoError(t, err)
	text := regexp.MustCompile(`(?s)\n### From one daemon to a cluster\n.*?\n## `).Find(page)
	require.NotNil(t, text)
	commands := regexp.MustCompile(`(?m)^    otpd (.*)$`).FindAllStringSubmatch(string(text), -1)
	added := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(text))[1]
	db, first, second := testpg.URL(t), t.TempDir(), t.TempDir()
	on := func(machine string) *strings.Replacer {
		return strings.NewReplacer("postgres://otpd:secret@10.0.0.9/otpd", db, "10.0.0.1:7199", "127.0.0.1:0",
			"otpd.yaml", filepath.Join(machine, "otpd.yaml"), "otpd-data", filepath.Join(machine, "otpd-data"), "new-data", filepath.Join(machine, "new-data"))
	}
	configure := func(machine, lines string) {
		lines = on(machine).Replace("dev: true\nlisten: 127.0.0.1:0\nadmin: 127.0.0.1:0\ndata: otpd-data\n" + lines)
		require.NoError(t, os.WriteFile(filepath.Join(machine, "otpd.yaml"), []byte(lines), 0o600))
	}
	next := func(machine string) *server {
		args := strings.Fields(commands[0][1])
		for i := range args {
			args[i] = on(machine).Replace(args[i])
		}
		commands = commands[1:]
		return &server{data: filepath.Join(machine, "otpd-data"), process: start(t, nil, otpd(t), args...)}
	}

	configure(first, "")
	single := serve(t, filepath.Join(first, "otpd-data"))
	logic := do.NewRegistry()
	require.NoError(t, logic.Behave(func() *PorterAI { return &PorterAI{} }))
	join := func(url string) (game *ai.Repository, stop func()) {
		game, err := ai.Connect(t.Context(), ai.Config{URL: url, Registry: logic, Role: "game", Log: slog.New(slog.DiscardHandler), Timeout: patience})
		require.NoError(t, err)
		stop, _ = drive(t, game.Run)
		return game, stop
	}
	game, stop := join("file:" + filepath.Join(single.data, daemon.JoinFile))
	var id do.ID
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) (err error) {
		p := do.New[PorterAI]()
		p.Bag = [2]Stack{{1}, {2}}
		if err = game.CreateWait(ctx, do.New[PorterAI](), ai.Place{ID: dollhouse}); err == nil {
			id, err = game.CreateStored(ctx, p, ai.Place{})
		}
		if err == nil {
			p, err = ai.Activate[PorterAI](ctx, game, id, ai.Place{At: do.Location{Parent: dollhouse, Zone: 1}})
		}
		if err != nil {
			return err
		}
		p.Hand = Stack{5}
		return p.Commit(ctx)
	}))

	next(first).succeeds() // 1
	single.succeeds()
	require.Regexp(t, `(?m)^Porter +1$`, next(first).succeeds().out.String()) // 2
	configure(first, added)                                                   // 3
	alpha := next(first).ready()                                              // 4
	alpha.says("world restored")
	require.FileExists(t, filepath.Join(alpha.data, "world.old"))
	require.NoFileExists(t, filepath.Join(alpha.data, "world"))
	var hand Stack
	alpha.until(func() bool {
		return game.DoWait(t.Context(), func(ctx context.Context) error {
			p := ai.Find[PorterAI](game, id)
			if p == nil {
				return os.ErrNotExist
			}
			hand, p.Bag[0] = p.Hand, Stack{7}
			return p.Commit(ctx)
		}) == nil
	}, "the game has rejoined, and has its porter")
	require.Equal(t, Stack{5}, hand)

	configure(second, strings.Replace(added, "alpha", "beta", 1)) // 5
	beta := next(second).ready()
	beta.until(func() bool { return beta.metric("otpd_ready") == 1 }, "it is ready")
	status, bothReady := commands, regexp.MustCompile(`(?s)alpha .* ready .*beta .* ready .*database: PostgreSQL, ok`)
	beta.until(func() bool { // a daemon that takes a second to answer is shown as silent
		commands = status
		return bothReady.MatchString(next(second).succeeds().out.String())
	}, "the status shows both")
	dial := func(pinOf *server) error {
		c, err := client.Dial(t.Context(), beta.addr, client.Config{Registry: registered(t, Porter{}), TLS: pinOf.tls().TLS, Log: slog.New(slog.DiscardHandler)})
		if err == nil {
			drive(t, c.Run)
		}
		return err
	}
	require.ErrorContains(t, dial(single), "not the pinned one")
	require.NoError(t, dial(alpha))

	stop()
	beta.signal(syscall.SIGTERM).succeeds()
	alpha.signal(syscall.SIGTERM).succeeds()
	next(first).succeeds().says("not copied: the objects that the cluster had in memory")
	require.Empty(t, commands)
	game, _ = join(serve(t, filepath.Join(first, "new-data")).join)
	var bag [2]Stack
	require.NoError(t, game.DoWait(t.Context(), func(ctx context.Context) error {
		row, err := ai.Load[Porter](ctx, game, id)
		if err == nil {
			bag = row.Object.Bag
		}
		return err
	}))
	require.Equal(t, [2]Stack{{7}, {2}}, bag)
}
