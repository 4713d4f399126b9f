package compat

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// upgrade is a world that a release writes, and today's programs open.
type upgrade struct {
	world
	old, now side
	data     string
	args     []string // as those of onEachDatabase
}

func newUpgrade(t *testing.T, r *release, args []string) upgrade {
	return upgrade{world: world{t: t}, old: must(t, r.built), now: must(t, checkout), data: t.TempDir(), args: args}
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

func (u *upgrade) query(text string) []string {
	u.t.Helper()
	db := openDatabase(u.t, addressOf(u.data, u.args))
	defer func() { require.NoError(u.t, db.Close()) }()
	return rowsOf(u.t, db, text)
}
