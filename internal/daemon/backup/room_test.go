package backup

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/sys/disk"
)

func TestRegularBackupsGiveWayToTheNextOne(t *testing.T) {
	job, _ := newWorld(t, 1, 100)
	job.Folder = job.Dir
	other, _ := newWorld(t, 2, 1)
	at := func(j Job, day int, regular bool) Entry {
		j.Dir, j.Time, j.Regular = job.Dir, night.AddDate(0, 0, day), regular
		return made(t, j)
	}

	monday, tuesday, wednesday, newest := at(job, 1, true), at(job, 2, true), at(job, 3, true), at(job, 4, true)
	renamed := filepath.Join(job.Dir, "launch.backup")
	require.NoError(t, os.Rename(at(job, 0, true).Path, renamed))
	stay := []string{renamed, newest.Path, at(job, 5, false).Path, at(other, 0, true).Path, at(other, 1, true).Path}

	// try makes a backup on a disk that lacks so many bytes for it.
	try := func(dir string, lacking int64) (gone []Entry, err error) {
		j := job
		j.Dir, j.Time = dir, night.AddDate(0, 0, 6)
		j.GaveWay = func(e Entry) {
			gone = append(gone, e)
			lacking -= e.Size
		}
		j.space = func(string) disk.Space { return disk.Space{Total: 100e6, Free: 10e6 + newest.Size - lacking} }

		e, err := j.Run(t.Context())
		if err == nil {
			require.NoError(t, os.Remove(e.Path))
		}
		return gone, err
	}

	gone, err := try(job.Dir, 3*newest.Size+1)
	require.ErrorContains(t, err, "too little")
	require.Empty(t, gone, "their room would not have been enough")

	gone, err = try(job.Dir, 1)
	require.NoError(t, err)
	require.Equal(t, []Entry{tuesday}, gone, "the first of a week is worth more")

	gone, err = try(t.TempDir(), newest.Size+1)
	require.NoError(t, err)
	require.Equal(t, []Entry{wednesday, monday}, gone)
	require.ElementsMatch(t, stay, contentsOf(t, job.Dir))
}
