package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

func TestOnlyFoldersWithAnExpiryInTheirNameExpire(t *testing.T) {
	data := t.TempDir()
	folder := func(name string) string {
		require.NoError(t, os.MkdirAll(filepath.Join(data, name, "acme"), 0o700))
		return filepath.Join(data, name)
	}
	expired := folder(ReplacedFolder(night))
	stay := []string{
		folder(ReplacedFolder(night.Add(time.Hour))), folder(ReplacedFolder(night) + "-keep"), folder("backups"),
		folder("replaced-20200103-000000.000"), // 0.7.0 has promised that the operator deletes it
	}

	removed, err := ExpireFolders(data, night.Add(30*day+time.Minute))
	require.NoError(t, err)
	require.Equal(t, []string{expired}, removed)
	require.ElementsMatch(t, stay, contentsOf(t, data))
}

func TestOnlyTheWorldsDatabasesWithAnExpiryInTheirNameExpire(t *testing.T) {
	url := testpg.URL(t)
	conn, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()

	live := conn.Config().Database
	expired := ReplacedDatabase(live, night)
	stay := []string{
		ReplacedDatabase(live, night.Add(time.Hour)), ReplacedDatabase("x"+live, night),
		databasePrefix(live) + "replaced_20200103_000000_000", // from 0.7.0
	}
	for _, name := range append(stay, expired) {
		_, err := conn.Exec(t.Context(), "CREATE DATABASE "+pgx.Identifier{name}.Sanitize())
		require.NoError(t, err)
	}

	dropped, err := ExpireDatabases(t.Context(), url, night.Add(30*day+time.Minute))
	require.NoError(t, err)
	require.Equal(t, []string{expired}, dropped)

	_, err = conn.Exec(t.Context(), "DROP DATABASE "+pgx.Identifier{expired}.Sanitize())
	require.ErrorContains(t, err, "does not exist")
	for _, name := range stay {
		_, err := conn.Exec(t.Context(), "DROP DATABASE "+pgx.Identifier{name}.Sanitize())
		require.NoError(t, err)
	}
}

func TestPostgreSQLDoesNotCutTheExpiryOffALongName(t *testing.T) {
	live := "x" + strings.Repeat("ä", 31)
	name := ReplacedDatabase(live, night)
	require.LessOrEqual(t, len(ReplacedDatabase(strings.Repeat("x", 63), night)), 63)
	require.True(t, databaseHasExpired(name, live, night.Add(31*day)), name)
}
