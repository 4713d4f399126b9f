package compat

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/tier"
	"github.com/otpd/otpd/internal/testpg"
)

// The step of the CHANGELOG: stop all daemons of a released cluster, and start today's. The two never run on one database.
func TestClusterIsUpgradedByStoppingIt(t *testing.T) {
	t.Parallel()
	eachSinceSecond(t, upgradedByStopping)
}

func upgradedByStopping(t *testing.T, r *release) {
	if r != latest() {
		tier.Long(t)
	}
	old, now := must(t, r.built), must(t, checkout)
	db := "--db=" + testpg.URL(t)
	args := []string{"--cluster", db, "--bus-token=secret", "--migrate=auto"}
	refusal := func(s side, more ...string) string {
		_, err := run(".", s.program("otpd"), append(append([]string{
			"run", "--dev", "--data=" + t.TempDir(), "--listen=127.0.0.1:0", "--bus=127.0.0.1:0", "--admin=127.0.0.1:0",
		}, args...), more...)...)
		require.Error(t, err)
		return err.Error()
	}
	before := open(t, old, t.TempDir(), args)
	require.Contains(t, before.play(old, "flippy"), "paid 3 has 17\n")
	rows := before.rows(old)

	require.Contains(t, refusal(now, "--db-wait=0"), "daemons of an older release are running")
	_, err := run(".", now.program("otpd"), "migrate", "up", db)
	require.ErrorContains(t, err, "daemons of an older release are running")
	_, err = run(".", now.program("otpd"), "migrate", "status", db)
	require.NoError(t, err)
	late := &world{t: t}
	late.serve(old, t.TempDir(), args) // the database is as it was
	late.daemon.end()
	before.close()

	first, second := &world{t: t}, &world{t: t}
	first.serve(now, t.TempDir(), args)
	second.serve(now, t.TempDir(), args)
	require.Contains(t, refusal(old), "database has a newer format: 6, and this release knows up to")

	// A released AI binary starts with the join.url of a daemon that is down.
	first.daemon.until("both daemons in join.url", func() bool {
		text, err := os.ReadFile(strings.TrimPrefix(first.join, "file:"))
		return err == nil && strings.Contains(string(text), ",")
	})
	first.daemon.end()
	second.game = start(t, old.program("game"), "ai", first.join)
	second.game.says("the world stands\n")
	require.Equal(t, rows, second.rows(now))
	require.Contains(t, second.play(old, "flippy"), "paid 3 has 13\n")
	second.close()
}

// A cluster that is stopped saves its objects in the database, and today's daemons go on with them. The game's process keeps running.
func TestClusterKeepsItsWorldThroughTheUpgrade(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	old, now := must(t, latest().built), must(t, checkout)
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

// Whoever rehearses a rolling upgrade from the release learns that there is none.
func TestDemoShowsThatReleasesDoNotMix(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	old, now := must(t, latest().built), must(t, checkout)
	_, err := run(".", now.program("otpd"), "demo", "--cluster=2", "--bots=0", "--for=20s", "--replace=1s", "--from="+old.program("otpd"),
		"--db="+testpg.URL(t), "--data="+t.TempDir())
	require.ErrorContains(t, err, "daemons of an older release are running")
}

// An AI process of the second release numbers no messages and sends no copies to a standby. It keeps its messages while a shard moves, and
// compares its objects with the next owner after a failover.
func TestReleasedAIOutlivesMovesAndFailover(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	eachSinceSecond(t, outlivesMovesAndFailover)
}

func outlivesMovesAndFailover(t *testing.T, r *release) {
	old, now := must(t, r.built), must(t, checkout)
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
