package compat

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// upgrade is a world that a release writes, and today's programs open.
type upgrade struct {
	world
	old, now side
	data     string
	args     []string // the daemon's flags

	// Of a stored world: see stored_test.go.
	version string // of the release that wrote it
	setup   setup
	shown   map[string]string // what that release has printed about it
}

// newUpgrade returns an empty world whose old side is the last release.
func newUpgrade(t *testing.T, args []string) *upgrade {
	return &upgrade{world: world{t: t}, old: must(t, released), now: must(t, checkout), data: t.TempDir(), args: args}
}

// start starts the daemon of a side, with none of dev mode's conversions.
func (u *upgrade) start(s side, flags ...string) {
	u.t.Helper()
	u.serve(s, u.data, slices.Concat([]string{"--migrate=auto"}, u.args, flags))
}

// endDaemonFirst ends the daemon as its setup says, while the game's process still runs its objects.
func (u *upgrade) endDaemonFirst() {
	if u.setup == killed {
		u.daemon.kill()
	} else {
		u.daemon.end()
	}
	u.game.kill()
}

// copyDatabase moves the world to another database with today's otpd, which compares both row by row.
func (u *upgrade) copyDatabase(url string) {
	_, err := run(".", u.now.program("otpd"), "db", "copy", u.data, url)
	require.NoError(u.t, err)

	u.data = u.t.TempDir()
	u.args = []string{"--db=" + url}
}

// otpd returns what a command of a side prints.
func (u *upgrade) otpd(s side, words string) string {
	u.t.Helper()
	out, err := run(".", s.program("otpd"), append(strings.Fields(words), "--data="+u.data)...)
	require.NoError(u.t, err)
	return string(out)
}

// call makes a call as an operator, and returns its result. After a start, its object or AI may not be there yet.
func (u *upgrade) call(objectAndField string) string {
	u.t.Helper()
	words := strings.Fields("object call " + objectAndField)

	var out []byte
	var err error
	u.daemon.until("an answer to "+objectAndField, func() bool {
		out, err = run(".", u.old.program("otpd"), append(words, "--data="+u.data)...)
		return err == nil || !notThereYet.MatchString(err.Error())
	})
	require.NoError(u.t, err)
	return strings.Trim(string(out), "\"\n")
}

var notThereYet = regexp.MustCompile(`(?i)no ?AI|no process|no object`)

func (u *upgrade) query(text string) []string {
	u.t.Helper()
	db := openDatabase(u.t, addressOf(u.data, u.args))
	defer func() { require.NoError(u.t, db.Close()) }()
	return rowsOf(u.t, db, text)
}

// file returns a file of the data directory.
func (u *upgrade) file(name string) []byte {
	u.t.Helper()
	content, err := os.ReadFile(filepath.Join(u.data, name))
	require.NoError(u.t, err)
	return content
}
