package daemon

import (
	"bytes"
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/messagedirector"
)

// While the disk is full there is no file, for half of the world is worse than none. Then it is written anew.
func TestJournalOnAFullDisk(t *testing.T) {
	var log bytes.Buffer
	d := &Daemon{cfg: Config{Data: t.TempDir()}, log: slog.New(slog.NewTextHandler(&log, nil))}
	d.director = new(messagedirector.Director)
	w := &d.world
	w.d, w.path = d, filepath.Join(d.cfg.Data, worldFile)
	w.header.Always = true
	w.journal.open(w)
	f := w.journal.file.Load()
	w.journal.complete(f)
	require.FileExists(t, w.path)

	w.journal.failed(f, syscall.ENOSPC)
	require.Contains(t, log.String(), "Free some disk space")
	require.NoFileExists(t, w.path)
	w.journal.startOver(t.Context())
	require.Contains(t, log.String(), "writing the world file again")
	_, err := worldfile.Read(w.path)
	require.NoError(t, err)
	require.NoError(t, w.journal.file.Load().Close())
}

// Only Linux has a boot id. Elsewhere a journal would be of no use, and Windows cannot rename it while it is open.
func TestNoJournalWithoutABootID(t *testing.T) {
	d := &Daemon{cfg: Config{Data: t.TempDir(), World: worldAlways}}
	d.world.d = d
	d.world.begin()
	require.Empty(t, d.stages, "nothing keeps a journal")
	require.True(t, d.world.kept(), "the world is still written at the end")
}
