package backup

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/sys/disk"
)

// Expendable are regular backups that may be removed to make room, in the order in which they go.
type Expendable []Entry

// Expendable returns the backups that may make room for something in a directory. The newest regular backup is never
// among them, and neither is the file spared, which may be "".
func (f *Folder) Expendable(now time.Time, dir, spared string) Expendable {
	if !disk.Same(f.Dir, dir) {
		return nil
	}

	regular, _ := f.regular(now) // a backup that cannot be listed stays
	sparedFile, _ := os.Stat(spared)
	return slices.DeleteFunc(inOrderOfRemoval(regular), func(e Entry) bool {
		file, err := os.Stat(e.Path)
		return err != nil || os.SameFile(file, sparedFile)
	})
}

// Covering returns as few of the backups as free so many bytes. If all of them are not enough, it returns all.
func (all Expendable) Covering(bytes int64) (some Expendable, enough bool) {
	for i, e := range all {
		if bytes <= 0 {
			return all[:i], true
		}
		bytes -= e.Size
	}
	return all, bytes <= 0
}

// Remove removes the backups, and calls removed for each.
func (all Expendable) Remove(removed func(Entry)) (err error) {
	for _, e := range all {
		switch failed := os.Remove(e.Path); {
		case failed == nil:
			removed(e)
		case !errors.Is(failed, fs.ErrNotExist): // else another process has needed the room, too
			err = errors.Join(err, failed)
		}
	}
	return err
}

// makeRoom returns an error unless so many more bytes of a backup fit. Regular backups of the world give way, but only
// if that helps.
func (j Job) makeRoom(world string, size int64) error {
	space := j.space(j.Dir)
	tooLittle := space.Fits(size)
	if tooLittle == nil || j.GaveWay == nil {
		return tooLittle
	}

	folder := Folder{Dir: j.Folder, World: world}
	going, enough := folder.Expendable(j.Time, j.Dir, "").Covering(space.Lacks(size))
	if !enough {
		return tooLittle
	}
	return going.Remove(j.GaveWay)
}
