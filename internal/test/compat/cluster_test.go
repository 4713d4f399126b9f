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
	"github.com/otpd/otpd/wire"
)

// The step of the CHANGELOG: stop all daemons of a released cluster, and start today's. The two never run on one database.
func TestClusterIsUpgradedByStoppingIt(t *testing.T) {
	t.Parallel()
	eachSinceSecond(t, upgradedByStopping)
}

// clusterOn returns the flags of a daemon of a cluster.
func clusterOn(url string) []string {
	return []string{"--cluster", "--db=" + url, "--bus-token=secret", "--migrate=auto"}
}

// refusals returns what today's daemon says beside a cluster of the release, and what the release's daemon says beside
// today's. Either the format of the database keeps them apart, or their protocol.
func (r *release) refusals(t *testing.T) (ofToday, ofRelease string) {
	if !r.hasPlaces() {
		return "daemons of an older release are running", "database has a newer format: 6, and this release knows up to"
	}

	const speaks = "speaks version %d of the daemon protocol, this process version %d"
	released := slices.Index(releases, r) - 1
	ofToday = fmt.Sprintf(speaks+": stop all daemons", released, wire.NewestLevel)
	return ofToday, fmt.Sprintf(speaks, wire.NewestLevel, released)
}

func upgradedByStopping(t *testing.T, r *release) {
	old, now, url := must(t, r.built), must(t, checkout), testpg.URL(t)
	db, args := "--db="+url, clusterOn(url)
	refused := func(s side) string {
		return refusal(t, s.program("otpd"), []string{"run", "--db-wait=0"}, onLoopback(t.TempDir()), args)
	}
	ofToday, ofRelease := r.refusals(t)
	before := open(t, old, t.TempDir(), args)
	require.Contains(t, before.play(old, "flippy"), "paid 3 has 17\n")

	require.Contains(t, refused(now), ofToday)
	if !r.hasPlaces() {
		require.Contains(t, refusal(t, now.program("otpd"), []string{"migrate", "up", db}), ofToday)
	}
	_, err := run(".", now.program("otpd"), "migrate", "status", db)
	require.NoError(t, err)
	require.Contains(t, before.play(old, "duke"), "paid 3 has 17\n", "the cluster plays on")
	late := &world{t: t}
	late.serve(old, t.TempDir(), args) // the database is as it was
	late.daemon.end()
	rows := before.rows(old)
	before.close()

	first, second := &world{t: t}, &world{t: t}
	first.serve(now, t.TempDir(), args)
	second.serve(now, t.TempDir(), args)
	require.Contains(t, refused(old), ofRelease)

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
	ofToday, _ := latest().refusals(t)
	require.ErrorContains(t, err, ofToday)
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
