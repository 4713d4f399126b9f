package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// streetScene is package game: a row with a value of every kind, an account, a job, and objects in all partitions.
var streetScene = scene{
	name: "street", since: "0.1.0", setups: []setup{onSQLite, onPostgres, inCluster, killed}, write: writeStreet,
}

func writeStreet(u *upgrade) {
	var shards []string
	if u.setup == inCluster && u.savesObjects() {
		shards = []string{"--shards=2"}
	}
	u.start(u.old, shards...)
	u.startStreet(u.old)

	u.shown["play"], u.shown["rows"] = u.play(u.old, "flippy"), u.rows(u.old)
	require.Contains(u.t, u.shown["play"], "paid 3 has 17\n")
	require.Contains(u.t, u.shown["rows"], `Secret="under the lid"`)
	require.Contains(u.t, u.shown["rows"], `Avatar`)

	if atLeast(u.version, firstWithExports) {
		u.shown["export"] = u.otpd(u.old, "account export flippy")
	}
	if u.savesObjects() {
		u.settled(allObjects)
		u.shown["objects"] = u.get("/truth")
	}
	u.endDaemonFirst()
}

// savesObjects reports whether the release that writes a world keeps the objects in memory for the next daemon.
func (u *upgrade) savesObjects() bool {
	if u.setup == inCluster {
		return atLeast(u.version, "0.3.0")
	}
	return atLeast(u.version, "0.2.0")
}

// startStreet starts a process that takes over the objects of the saved world.
func (u *upgrade) startStreet(s side) {
	u.game = start(u.t, s.program("game"), "role", u.join)
	u.game.says("the world stands\n")
}

// requireSavedObjects checks that the daemon has what the release had in memory.
func (u *upgrade) requireSavedObjects() {
	u.t.Helper()
	u.daemon.until("all objects", func() bool { return len(u.objects()) >= allObjects })

	want := objectsIn(u.t, u.shown["objects"])
	require.Len(u.t, want, allObjects)
	requireSameObjects(u.t, want, objectsIn(u.t, u.get("/truth")))
	require.NotContains(u.t, u.game.said(), "a new street", "the street has no row, so it came from the saved world")
}

// streetGoesOn starts today's programs, and checks that they have all of a stored street.
func (u *upgrade) streetGoesOn() {
	u.t.Helper()
	u.start(u.now)
	u.startStreet(u.now)
	if u.savesObjects() {
		u.requireSavedObjects()
	}

	require.Equal(u.t, withoutEmptyMaps(u.shown["rows"]), withoutEmptyMaps(u.rows(u.now)), "what the database has")
	require.Contains(u.t, u.play(u.old, "flippy"), "paid 3 has 13\n", "the account, and what it had")
}

// withoutEmptyMaps hides that early releases loaded a map without a value as nil, which game rows does not print.
func withoutEmptyMaps(rows string) string { return strings.ReplaceAll(rows, " Prices={}", "") }

func TestStoredStreetOpensWhole(t *testing.T) {
	streetScene.each(t, func(u *upgrade) {
		u.streetGoesOn()
		require.Equal(u.t, u.shown["play"], u.play(u.now, "pete"), "a new player sees and hears the same")
		u.close()
	})
}

// The world file of a release opens whole, and so does each later file with any other number of shards.
func TestWorldFileOpensWithAnyNumberOfShards(t *testing.T) {
	streetScene.eachOf(t, "0.2.0", []setup{onSQLite}, func(u *upgrade) {
		u.start(u.now, "--shards=3")
		u.startStreet(u.now)
		u.requireSavedObjects()

		for _, shards := range []string{"1", "17", "2"} {
			u.daemon.end()
			u.start(u.now, "--shards="+shards)
			u.requireSavedObjects()
		}
		u.close()
	})
}

const firstWithExports = "0.3.0"

// restoreExport restores a player from the export of a stored world, and returns what the command prints.
func (u *upgrade) restoreExport(name string) string {
	u.t.Helper()
	file := filepath.Join(u.t.TempDir(), "export.json")
	require.NoError(u.t, os.WriteFile(file, []byte(u.shown["export"]), 0o600))
	return u.otpd(u.now, "account restore "+name+" --yes --from="+file)
}

// A player's export takes the avatar back to what it was, and brings the player into a world that never had them.
func TestStoredExportRestoresItsPlayer(t *testing.T) {
	streetScene.eachOf(t, firstWithExports, []setup{onSQLite, onPostgres}, func(u *upgrade) {
		avatar := regexp.MustCompile(`(?m)^Avatar \S+ Name="flippy".*`).FindString
		want := avatar(u.shown["rows"])
		require.NotEmpty(u.t, want)

		u.streetGoesOn()
		require.NotEqual(u.t, want, avatar(u.rows(u.now)))
		u.restoreExport("flippy")
		require.Equal(u.t, want, avatar(u.rows(u.now)))
		u.close()

		u.data, u.args = u.t.TempDir(), u.setup.args(u.t)
		u.start(u.now)
		u.startStreet(u.now)
		u.restoreExport("flippy")
		require.Equal(u.t, want, avatar(u.rows(u.now)))
		require.Regexp(u.t, `(?m)^Account \S+ Name="flippy"`, u.rows(u.now))
		u.close()
	})
}
