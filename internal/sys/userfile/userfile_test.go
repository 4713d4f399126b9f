package userfile

import (
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"
)

// sparse makes a file of a size that begins with head.
func sparse(t *testing.T, head string, size int64) string {
	path := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(path, []byte(head), 0o600))
	require.NoError(t, os.Truncate(path, size))
	return path
}

const text = "dev: true # and so on"

func TestALargeFileIsRefusedUnread(t *testing.T) {
	for head, what := range map[string]string{
		text:                           "",
		"---\n" + text:                 "",
		"SQLite format 3\x00":          "; it is an SQLite database or a backup",
		"PGDMP":                        "; it is a dump or a backup of PostgreSQL",
		"--\n-- PostgreSQL database d": "; it is a dump in SQL",
		"\x1f\x8b":                     "; it is compressed with gzip",
	} {
		path := sparse(t, head, 63<<20)

		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := Read(path, Config)
		runtime.ReadMemStats(&after)

		require.ErrorIs(t, err, ErrWrongFile)
		require.EqualError(t, err, path+" has 63 MiB, but a configuration file may have at most 1 MiB"+what)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(100<<10))
	}

	_, err := Read(sparse(t, `{"exported": "2026`, Export.Max+1), Export)
	require.ErrorContains(t, err, `has 1024.1 MiB, but an export may have at most 1024 MiB; remove its members`)
}

func TestAFileMayReachItsLimit(t *testing.T) {
	for _, size := range []int64{0, 1, HeadSize, Config.Max} {
		contents, err := Read(sparse(t, text, size), Config)
		require.NoError(t, err)
		require.Len(t, contents, int(size))
	}

	_, err := Read(sparse(t, text, Config.Max+1), Config)
	require.ErrorContains(t, err, "has 1.1 MiB, but")
}

func TestASmallFileThatIsNoTextIsNamed(t *testing.T) {
	for head, what := range map[string]string{
		"SQLite format 3\x00": "an SQLite database or a backup",
		`{\rtf1\ansi`:         "rich text",
		"d\x00e\x00v\x00":     "binary, or UTF-16 without a byte-order mark",
		"\x00d\x00e\x00v":     "binary, or UTF-16 without a byte-order mark",
	} {
		_, err := Read(sparse(t, head, int64(len(head))), Schema)
		require.ErrorIs(t, err, ErrWrongFile)
		require.ErrorContains(t, err, "file cannot be a schema: it is "+what)
	}

	for _, head := range []string{"\xff\xfed\x00", "\xfe\xff\x00d", "-- our certificate\n-----BEGIN"} {
		_, err := Read(sparse(t, head, int64(len(head))), Certificate)
		require.NoError(t, err)
	}
}

func TestOtherErrorsAreThoseOfTheSystem(t *testing.T) {
	_, err := Read(filepath.Join(t.TempDir(), "none"), Config)
	require.ErrorIs(t, err, os.ErrNotExist)
	require.NotErrorIs(t, err, ErrWrongFile)
}
