package daemon

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// What is stored passes by in a recording, hashes of passwords among it: it is for its owner only.
func TestRecordingsAreForTheirOwner(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "record")
	r := recordings{dir: dir}
	_, err := r.open("database", "database", "{}")
	require.NoError(t, err)
	require.NoError(t, r.close())
	for path, want := range map[string]os.FileMode{dir: 0o700, filepath.Join(dir, "database"+RecordingSuffix): 0o600} {
		info, err := os.Stat(path)
		require.NoError(t, err)
		require.Equal(t, want, info.Mode().Perm(), path)
	}
}

func TestRecordingThatCannotBeginTakesNoNumber(t *testing.T) {
	r := recordings{dir: t.TempDir()}
	require.NoError(t, os.Mkdir(filepath.Join(r.dir, "database"+RecordingSuffix), 0o700))
	for range 2 {
		_, err := r.open("database", "database", "{}")
		require.Error(t, err)
	}
}
