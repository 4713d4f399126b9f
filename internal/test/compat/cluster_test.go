package compat

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// clusterOn returns the flags of a daemon of a cluster.
func clusterOn(url string) []string {
	return []string{"--cluster", "--db=" + url, "--bus-token=secret", "--migrate=auto"}
}

// A cluster of the last release rolls to today's daemons and back, as upgrading.md says. The game's process is a
// released binary that keeps running. After each step, a player plays at each daemon.
//
// The test runs alone: a cluster declares a process dead that gets too little time.
func TestReleasedClusterRollsToTodayAndBack(t *testing.T) {
	tier.Integration(t)
	old, now := must(t, released), must(t, checkout)
	c := &rollingCluster{t: t, args: append(clusterOn(testpg.URL(t)), "--shards=2")}
	serve := func(m *member, s side) {
		m.side = s
		m.serve(s, m.data, append([]string{"--node-name=" + m.name}, c.args...))
	}

	for i := range 2 {
		c.all = append(c.all, &member{world: world{t: t}, name: fmt.Sprint("daemon-", i), data: t.TempDir()})
		serve(c.all[i], old)
	}
	game := start(t, old.program("game"), "ai", c.all[0].join)
	game.says("the world stands\n")
	c.until("standbys", c.protected)

	first, players := c.all[0].play(old, "flippy"), 0
	require.Contains(t, first, "paid 3 has 17\n")
	inMemory := func() []map[string]any {
		var all []map[string]any
		c.until("each object once", func() bool {
			all = slices.Concat(c.all[0].objects(), c.all[1].objects())
			return len(all) == allObjects
		})
		for _, o := range all {
			delete(o, "version") // players ring a chest
		}
		return all
	}
	want := inMemory()

	restart := func(m *member, s side) {
		serve(m, s)
		c.until("standbys", c.protected)
		for _, at := range c.all {
			players++
			require.Equal(t, first, at.play(old, fmt.Sprint("player", players)))
		}
		require.ElementsMatch(t, want, inMemory())
	}
	for _, s := range []side{now, old} {
		for _, m := range c.all {
			m.daemon.end()
			restart(m, s)
		}
	}

	require.Contains(t, c.all[0].play(now, "flippy"), "paid 3 has 13\n")
	require.Equal(t, 1, strings.Count(game.end(), "a new street\n"), "the street is in no database")
}

// A cluster that is stopped saves its objects in the database, and today's daemons go on with them. The game's process keeps running.
func TestClusterKeepsItsWorldThroughTheUpgrade(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	old, now := must(t, released), must(t, checkout)
	args, data := []string{"--cluster", "--db=" + testpg.URL(t), "--bus-token=secret", "--migrate=auto", "--shards=2"}, t.TempDir()
	w, other := open(t, old, data, args), &world{t: t}
	other.serve(old, t.TempDir(), args)
	require.Contains(t, w.play(old, "flippy"), "paid 3 has 17\n")
	rows := w.rows(old)
	other.daemon.end()
	w.daemon.until("all objects", func() bool { return len(w.objects()) == allObjects })
	want := w.objects()
	w.daemon.end()

	w.serve(now, data, args)
	w.daemon.until("all objects", func() bool { return len(w.objects()) >= allObjects })
	require.ElementsMatch(t, want, w.objects())
	other.serve(now, t.TempDir(), args)
	require.Equal(t, rows, w.rows(now))
	require.Contains(t, other.play(old, "flippy"), "paid 3 has 13\n")
	require.Equal(t, 1, strings.Count(w.game.said(), "a new street\n"), "the street has no row")
	w.close()
}

// Whoever rehearses the upgrade with the demo sees that it works.
func TestDemoRollsFromTheRelease(t *testing.T) {
	tier.Long(t)
	old, now := must(t, released), must(t, checkout)
	_, err := run(".", now.program("otpd"), "demo", "--cluster=2", "--bots=4", "--for=20s", "--replace=1s",
		"--from="+old.program("otpd"), "--db="+testpg.URL(t), "--data="+t.TempDir())
	require.NoError(t, err)
}

// A released AI binary starts with the join.url of a daemon that is down.
func TestReleasedAIFindsAnotherDaemon(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	old, now, args := must(t, released), must(t, checkout), clusterOn(testpg.URL(t))
	first, second := &world{t: t}, &world{t: t}
	first.serve(now, t.TempDir(), args)
	second.serve(now, t.TempDir(), args)

	first.daemon.until("both daemons in join.url", func() bool {
		text, err := os.ReadFile(strings.TrimPrefix(first.join, "file:"))
		return err == nil && strings.Contains(string(text), ",")
	})
	first.daemon.end()

	second.game = start(t, old.program("game"), "ai", first.join)
	second.game.says("the world stands\n")
	require.Contains(t, second.play(old, "flippy"), "paid 3 has 17\n")
	second.close()
}

// A released AI binary serves its players while its shard moves, and after a failover.
func TestReleasedAIOutlivesMovesAndFailover(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	old, now := must(t, released), must(t, checkout)
	args := []string{"--cluster", "--db=" + testpg.URL(t), "--bus-token=secret", "--migrate=auto"}
	first, second, data := &world{t: t}, &world{t: t}, t.TempDir()
	first.serve(now, t.TempDir(), append(args, "--node-name=first"))
	second.serve(now, data, append(args, "--node-name=second"))
	protected := func() {
		second.daemon.until("a standby", func() bool { return strings.Contains(second.get("/status"), `"standby":`) })
	}
	protected()
	second.game = start(t, old.program("game"), "ai", second.join)
	second.game.says("the world stands\n")

	moved := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < 9 && err == nil; i++ {
			_, err = run(".", now.program("otpd"), "partitions", "move", "0", []string{"first", "second"}[i%2], "--data="+data)
		}
		moved <- err
	}()
	for i := 0; len(moved) == 0; i++ {
		require.Contains(t, second.play(old, fmt.Sprint("player", i)), "paid 3 has 17\n")
	}
	require.NoError(t, <-moved)

	protected()
	require.NoError(t, first.daemon.Process.Kill())
	second.daemon.until("the promotion", func() bool { return len(second.objects()) >= allObjects })
	require.Contains(t, second.play(old, "flippy"), "paid 3 has 17\n")
	require.Equal(t, 1, strings.Count(second.game.said(), "a new street\n"), "the street is in no database")
	second.close()
}
