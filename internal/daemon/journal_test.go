package daemon

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/messagedirector"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// newJournal returns the complete journal of a daemon without States.
func newJournal(t *testing.T, log *bytes.Buffer) *journal {
	d := &Daemon{cfg: Config{Data: t.TempDir()}, log: slog.New(slog.NewTextHandler(log, nil))}
	d.director = new(messagedirector.Director)
	w, j := &d.world, &d.world.journal
	w.d, w.path = d, filepath.Join(d.cfg.Data, worldFile)
	w.header.Always = true
	j.open(w)
	j.complete(j.file.Load())
	t.Cleanup(j.end)
	return j
}

func TestAJournalGoesOnIfTheNextCannotBeCreated(t *testing.T) {
	j := newJournal(t, new(bytes.Buffer))
	f := j.file.Load()
	j.limit.Store(1)
	require.True(t, j.isDue(time.Now()))

	require.NoError(t, os.Mkdir(j.w.beside(newWorldFile), 0o700))
	j.startOver()
	require.Same(t, f, j.file.Load())
	require.False(t, j.isDue(time.Now()))
	require.True(t, j.isDue(time.Now().Add(journalAgain)))
}

// On a full disk, the database may take a part of the old journal's room before the spare has reserved it.
func TestAJournalIsRenewedBeforeASmallerRoomIsUsedUp(t *testing.T) {
	j := newJournal(t, new(bytes.Buffer))
	smaller := j.spare.size / 2
	j.spare.size = smaller

	j.startOver()
	require.Equal(t, smaller*3/4, j.limit.Load())
}

// The next daemon cannot read values of types that have grown since the header was written.
func TestAJournalNamesTheNewestClasses(t *testing.T) {
	j := newJournal(t, new(bytes.Buffer))
	schema, err := do.ParseSchema([]byte("dclass Lamp {\n  uint8 Light required;\n};\n"))
	require.NoError(t, err)

	j.schema.Store(schema)
	require.True(t, j.isDue(time.Now()))
	j.startOver()
	require.False(t, j.isDue(time.Now()))

	saved, err := worldfile.Read(j.w.path)
	require.NoError(t, err)
	require.Equal(t, string(schema.Text()), saved.Schema)
}

// A daemon is killed during a renewal, and the next one before its States have written anything.
func TestTwoKillsInARowKeepBothFilesOfARenewal(t *testing.T) {
	w := newJournal(t, new(bytes.Buffer)).w
	w.partitions = []do.Partition{1}
	older, newer := do.NewID(1, 1, 1), do.NewID(1, 1, 2)
	write := func(id do.ID) {
		images := []wire.Image{{Is: wire.ImageAlive, Entry: wire.Entry{DO: id}}}
		require.NoError(t, w.journal.file.Load().Add(&wire.Replica{Partitions: w.partitions, Images: images}))
	}
	write(older)

	renewed, err := w.journal.create(newWorldFile)
	require.NoError(t, err)
	require.NoError(t, w.journal.file.Swap(renewed).Close())
	write(newer)

	for range 2 {
		require.NoError(t, w.journal.file.Load().Close())
		c, err := w.read()
		require.NoError(t, err)
		require.Equal(t, w.epoch, c.Epoch)

		w.left, err = asleep(new(stateserver.Remains), c, new(do.Schema))
		require.NoError(t, err)
		require.Len(t, w.left.Images, 2)

		w.served = w.epoch
		w.epoch++
		w.journal.open(w)
	}
}

func TestAFailedJournalIsReplaced(t *testing.T) {
	var log bytes.Buffer
	j := newJournal(t, &log)
	f := j.file.Load()

	now := time.Now()
	require.False(t, j.isDue(now))
	j.fail(f, syscall.ENOSPC)
	require.Contains(t, log.String(), "Free some disk space")
	require.True(t, j.removeIfOutdated(), "the database has not been written since")

	require.True(t, j.isDue(now))
	require.False(t, j.isDue(now.Add(time.Second)), "each attempt writes the whole world")
	require.True(t, j.isDue(now.Add(journalAgain)))

	j.startOver()
	require.Contains(t, log.String(), "writing the world file again")
	require.False(t, j.failed.Load())
	require.False(t, j.removeIfOutdated())
	require.Positive(t, j.spare.size)

	_, err := worldfile.Read(j.w.path)
	require.NoError(t, err)
}

// Only Linux has a boot id. Elsewhere a journal would be of no use, and Windows cannot rename it while it is open.
func TestNoJournalWithoutABootID(t *testing.T) {
	d := &Daemon{cfg: Config{Data: t.TempDir(), World: worldAlways}}
	d.world.d = d
	d.world.begin()
	require.Empty(t, d.stages, "nothing keeps a journal")
	require.True(t, d.world.kept(), "the world is still written at the end")
}
