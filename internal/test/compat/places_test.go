package compat

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// The numbers of objects that package places has in memory: the land, and two crates in each zone that is awake.
const (
	nearAwake = 3
	bothAwake = 5
)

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
type land struct{ Asleep, Awake []map[string]any }

// survey wakes the far zone with the program of a side, and lets it sleep again.
func (w *world) survey(s side) land {
	w.t.Helper()
	asleep := w.settled(nearAwake)

	look := start(w.t, s.program("places"), "look", w.join)
	awake := w.settled(bothAwake)
	look.end()

	w.settled(nearAwake)
	return land{Asleep: asleep, Awake: awake}
}

func (l land) requireSame(t *testing.T, got land) {
	t.Helper()
	requireSameObjects(t, byID(t, l.Asleep), byID(t, got.Asleep))
	requireSameObjects(t, byID(t, l.Awake), byID(t, got.Awake))
}

func byID(t *testing.T, objects []map[string]any) map[string]map[string]any {
	page, err := json.Marshal(objects)
	require.NoError(t, err)
	return objectsIn(t, string(page))
}

// placesScene is package places: persistent objects in a zone that is awake, and in one that sleeps.
var placesScene = scene{
	name: "places", since: "0.4.0", setups: []setup{onSQLite, onPostgres, inCluster, killed}, write: writePlaces,
}

// writePlaces runs a game that contains its daemon, and one apart from it in a cluster and for the kill.
func writePlaces(u *upgrade) {
	if u.setup == inCluster {
		u.args = append(u.args, "--shards=3")
	}

	apart := u.setup == inCluster || u.setup == killed
	if apart {
		u.start(u.old)
		u.game = start(u.t, u.old.program("places"), "--join="+u.join)
		u.game.says("the land stands\n")
	} else {
		u.serveBy(u.data, u.old.program("places"), u.args...)
	}

	surveyed, err := json.Marshal(u.survey(u.old))
	require.NoError(u.t, err)
	u.shown["land"] = string(surveyed)

	if apart {
		u.endDaemonFirst()
	} else {
		u.daemon.end()
	}
}

// shownLand returns what the release that wrote a world had in memory.
func (u *upgrade) shownLand() (l land) {
	require.NoError(u.t, json.Unmarshal([]byte(u.shown["land"]), &l))
	return l
}

// placesGoOn starts the whole server of a side on a stored world. A zone that was awake comes from the saved world,
// with what it had only in memory. One that was asleep comes from its rows, and is not generated again.
func (u *upgrade) placesGoOn(s side) {
	u.t.Helper()
	u.serveBy(u.data, s.program("places"), slices.Concat(u.args, []string{"--migrate=manual", "--shards=3"})...)
	u.shownLand().requireSame(u.t, u.survey(s))

	said := u.daemon.end()
	require.NotContains(u.t, said, "a new land")
	require.NotContains(u.t, said, "generated zone")
}

func TestStoredPlacesOpenWhole(t *testing.T) {
	placesScene.each(t, func(u *upgrade) { u.placesGoOn(u.now) })
}

// The AI binary of the last release keeps running while its daemon is replaced, and has the same zones afterwards.
func TestPlacesOutliveTheirDaemon(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for _, one := range placesScene.setups {
		t.Run(string(one), func(t *testing.T) {
			t.Parallel()
			u := newUpgrade(t, one.args(t))
			if one == inCluster {
				u.args = append(u.args, "--shards=3")
			}

			u.start(u.old)
			u.game = start(t, u.old.program("places"), "--join="+u.join)
			u.game.says("the land stands\n")
			before := u.survey(u.old)

			if one == killed {
				u.daemon.kill()
			} else {
				u.daemon.end()
			}
			u.start(u.now)

			before.requireSame(t, u.survey(u.old))
			said := u.close()
			require.Equal(t, 1, strings.Count(said, "a new land\n"))
			require.Equal(t, 2, strings.Count(said, "generated zone"))
		})
	}
}
