package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/migrate"
)

// The container image sets OTPD_DATA, also for daemons that use PostgreSQL.
func TestMigrateChoosesItsDatabase(t *testing.T) {
	for _, c := range []struct {
		envDB string
		args  []string
		want  place
	}{
		{"", nil, place{Data: "/data", worldDir: "/data"}},
		{"", []string{"--db=postgres://flag"}, place{DB: "postgres://flag", worldDir: "/data"}},
		{"postgres://env", nil, place{DB: "postgres://env", worldDir: "/data"}},
		{"postgres://env", []string{"--data=/flag"}, place{Data: "/flag", worldDir: "/flag"}},
	} {
		t.Setenv("OTPD_DATA", "/data")
		t.Setenv("OTPD_DB", c.envDB)
		got, _, err := parse(append([]string{"migrate", "status"}, c.args...))
		require.NoError(t, err)
		require.Equal(t, c.want, got.Migrate.Status.place)
	}
	_, _, err := parse([]string{"migrate", "up", "--db=postgres://flag", "--data=/flag"})
	require.ErrorContains(t, err, "--db and --data can't be used together")
}

func TestMigrateShowsNoPassword(t *testing.T) {
	for address, want := range map[string]string{
		"postgres://ann:secret@127.0.0.1/game":      "postgres://ann@127.0.0.1/game",
		"postgres://127.0.0.1/game?password=secret": "postgres://127.0.0.1/game?password=xxxxx",
		"sqlite:data/otpd.db":                       "sqlite:data/otpd.db",
	} {
		require.Equal(t, want, migrate.Shown(address))
	}
}
