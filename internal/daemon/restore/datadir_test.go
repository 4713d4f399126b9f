package restore

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
)

// tree returns the files below a directory, without the time in the name of a folder.
func tree(t *testing.T, dir string) map[string]string {
	files, stamp := map[string]string{}, regexp.MustCompile(`-until-[\d.-]+/`)
	require.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		contents, err := os.ReadFile(filepath.Join(dir, name))
		files[stamp.ReplaceAllString(name, "/")] = string(contents)
		return err
	}))
	return files
}

// staged returns a data directory that is about to be exchanged, and whose process dies after some renames.
func staged(t *testing.T, sameWorld bool, renames int) dataDir {
	d := dataDir{path: t.TempDir(), rename: func(from, to string) error {
		if renames--; renames == -1 {
			return errKilled
		}
		return os.Rename(from, to)
	}}
	for _, name := range []string{"otpd.db", "otpd.db-wal", "world", "dev.pem", "notes"} {
		require.NoError(t, os.WriteFile(d.file(name), []byte("old"), 0o600))
	}

	text := []byte("new")
	require.NoError(t, d.beginStaging())
	require.NoError(t, os.WriteFile(d.staged("otpd.db"), text, 0o600))
	files := map[string][]byte{"data/dev.pem": text, "data/acme/key": text, "data/notes": text}
	_, err := d.stageFiles(files, sameWorld)
	require.NoError(t, err)
	return d
}

var errKilled = errors.New("killed")

func TestAnExchangeCanBeFinishedAfterAnyStep(t *testing.T) {
	for renames, killed := 1, true; killed; renames++ {
		d := staged(t, false, renames)
		_, err := d.exchange()

		if killed = errors.Is(err, errKilled); killed {
			require.ErrorContains(t, daemon.RefuseLostWorld(t.Context(), daemon.Config{Data: d.path}), "interrupted")
			require.True(t, d.interrupted())
			_, err = d.finish()
		}
		require.NoError(t, err)
		require.Equal(t, map[string]string{
			"otpd.db": "new", "dev.pem": "new", "acme/key": "new", "notes": "old",
			"replaced/otpd.db": "old", "replaced/otpd.db-wal": "old",
			"replaced/world": "old", "replaced/dev.pem": "old",
		}, tree(t, d.path), "after %d renames", renames)
	}
}

func TestAFileThatAppearsDuringAnInterruptionReplacesNothing(t *testing.T) {
	d := staged(t, true, 3)
	_, err := d.exchange()
	require.ErrorIs(t, err, errKilled)
	require.NoFileExists(t, d.file("otpd.db"))
	require.NoError(t, os.WriteFile(d.file("otpd.db"), nil, 0o600))

	_, err = d.finish()
	require.NoError(t, err)
	files := tree(t, d.path)
	require.Equal(t, "old", files["replaced/otpd.db"])
	require.Equal(t, "new", files["otpd.db"])
	require.Equal(t, "old", files["dev.pem"], "the world's own certificate is newer than that of its backup")
}
