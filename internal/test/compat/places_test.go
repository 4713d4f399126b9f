package compat

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// The numbers of objects that package places has in memory: the land, and two crates in each zone that is awake.
const (
	nearAwake = 3
	bothAwake = 5
)

// eachWithPlaces runs a subtest for each release that has persistent objects.
func eachWithPlaces(t *testing.T, test func(*testing.T, *release)) {
	eachOf(t, releases[firstWithPlaces:], func(t *testing.T, r *release) {
		t.Parallel()
		test(t, r)
	})
}

// settled waits until the daemon has that many objects in memory, and returns them without their versions, which
// change when a zone wakes.
func (w *world) settled(count int) (all []map[string]any) {
	w.t.Helper()
	w.daemon.until("zones to wake or sleep", func() bool {
		all = w.objects()
		return len(all) == count
	})
	for _, o := range all {
		delete(o, "version")
	}
	return all
}

// land is what package places has in memory while its far zone sleeps, and while that is awake.
type land struct{ asleep, awake []map[string]any }

// survey wakes the far zone with the program of a side, and lets it sleep again.
func (w *world) survey(s side) land {
	w.t.Helper()
	asleep := w.settled(nearAwake)

	look := start(w.t, s.program("places"), "look", w.join)
	awake := w.settled(bothAwake)
	look.end()

	w.settled(nearAwake)
	return land{asleep: asleep, awake: awake}
}

func (l land) requireSame(t *testing.T, got land) {
	t.Helper()
	require.ElementsMatch(t, l.asleep, got.asleep, "the objects of the saved world")
	require.ElementsMatch(t, l.awake, got.awake, "with those of the zone that has slept through the upgrade")
}

// The AI binary of a release keeps running while its daemon is replaced. A zone that was awake comes from the saved
// world with what it had only in memory. One that was asleep comes from its rows, and is not generated again.
func TestPlacesOutliveTheirDaemon(t *testing.T) {
	t.Parallel()
	eachWithPlaces(t, func(t *testing.T, r *release) {
		upgrade := func(t *testing.T, stop syscall.Signal, args ...string) {
			old, now, data := must(t, r.built), must(t, checkout), t.TempDir()
			w := &world{t: t}
			w.serve(old, data, args)
			w.game = start(t, old.program("places"), "--join="+w.join)
			w.game.says("the land stands\n")
			before := w.survey(old)

			require.NoError(t, w.daemon.Process.Signal(stop))
			require.Equal(t, stop == syscall.SIGKILL, w.daemon.Wait() != nil)
			w.serve(now, data, args)

			before.requireSame(t, w.survey(old))
			said := w.close()
			require.Equal(t, 1, strings.Count(said, "a new land\n"))
			require.Equal(t, 2, strings.Count(said, "generated zone"))
		}

		onEachDatabase(t, func(t *testing.T, args ...string) { upgrade(t, syscall.SIGTERM, args...) })
		t.Run("killed", func(t *testing.T) {
			t.Parallel()
			upgrade(t, syscall.SIGKILL, "--world=always")
		})
		t.Run("cluster", func(t *testing.T) {
			t.Parallel()
			upgrade(t, syscall.SIGTERM, append(clusterOn(testpg.URL(t)), "--shards=3")...)
		})
	})
}

// A game that contains its daemon is built anew, and goes on with the world that its last build has saved.
func TestPlacesOutliveANewBuildOfTheirServer(t *testing.T) {
	t.Parallel()
	eachWithPlaces(t, func(t *testing.T, r *release) {
		onEachDatabase(t, func(t *testing.T, args ...string) {
			old, now, data := must(t, r.built), must(t, checkout), t.TempDir()
			w := &world{t: t}
			w.serveBy(data, old.program("places"), args...)
			before := w.survey(old)
			w.daemon.end()

			w.serveBy(data, now.program("places"), slices.Concat(args, []string{"--migrate=manual", "--shards=3"})...)
			before.requireSame(t, w.survey(now))
			said := w.daemon.end()
			require.NotContains(t, said, "a new land")
			require.NotContains(t, said, "generated zone")
		})
	})
}
