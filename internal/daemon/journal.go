package daemon

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/stateserver"
)

// journal adds to the world file what changes in the States, before anybody hears of it. When the file has become much larger than the
// world, another one is begun, and replaces it when all States have written all that they know there.
type journal struct {
	w     *world
	file  atomic.Pointer[worldfile.File] // nil: none can be written
	size  atomic.Int64
	limit atomic.Int64
	renew chan struct{}
}

const (
	journalLeast = 64 << 20         // bytes before another file is begun
	journalTimes = 4                // or so many times the size of the world
	journalAgain = 30 * time.Second // the pause before a file is begun after the last could not be written
)

// open begins the first file, before the States are there. If that fails, keep tries again.
func (j *journal) open(w *world) {
	j.w, j.renew = w, make(chan struct{}, 1)
	j.limit.Store(journalLeast)
	f, err := worldfile.Create(j.path(), w.epoch, w.header)
	if err == nil && w.left != nil { // until the new file is complete, both together have the world
		err = worldfile.Restamp(w.path, w.epoch)
	}
	if err != nil {
		j.complain(err)
		return
	}
	j.file.Store(f)
}

func (j *journal) path() string { return filepath.Join(j.w.d.cfg.Data, newWorldFile) }

// keeper returns a function that a State calls on its goroutine; nil: nothing is kept before the end.
func (j *journal) keeper() func(*stateserver.Images) {
	if j.w == nil {
		return nil
	}
	var has *worldfile.File // the file with all that the State knows
	return func(im *stateserver.Images) {
		f := j.file.Load()
		switch {
		case f == nil && has != nil:
			im.Unfollow()
			has = nil
			return
		case f == nil:
			return
		}
		if f != has {
			im.Follow()
			has = f
		}
		changes := im.Changes(math.MaxInt)
		if changes == nil {
			return
		}
		n, err := f.Add(changes)
		if err != nil {
			j.failed(f, err)
			return
		}
		if j.size.Add(int64(n)) > j.limit.Load() {
			select {
			case j.renew <- struct{}{}:
			default:
			}
		}
	}
}

// failed gives up a file: the next daemon must not take it for the whole world.
func (j *journal) failed(f *worldfile.File, err error) {
	if !j.file.CompareAndSwap(f, nil) {
		return // another State has noticed
	}
	for _, path := range []string{j.w.path, j.path()} {
		if gone := os.Remove(path); !errors.Is(gone, fs.ErrNotExist) {
			err = errors.Join(err, gone)
		}
	}
	j.complain(err)
}

func (j *journal) complain(err error) {
	j.w.d.log.Error("cannot write the world file: objects in memory will be lost if the daemon is killed now. Free some disk space", "err", err)
}

// begin puts the first file in its place, now that all States have written to it, and has the journal renewed from time to time.
func (j *journal) begin() {
	if f := j.file.Load(); f != nil {
		j.complete(f)
	}
	s, ctx := j.w.d.begin()
	j.w.d.serve(s, ctx, "world", func(ctx context.Context) error {
		again := time.Tick(journalAgain)
		for {
			select {
			case <-ctx.Done():
				return nil
			case <-j.renew:
			case <-again:
				if j.file.Load() != nil {
					continue
				}
			}
			j.startOver(ctx)
		}
	})
}

// complete puts a file in its place that has all.
func (j *journal) complete(f *worldfile.File) {
	j.limit.Store(max(journalLeast, journalTimes*j.size.Load()))
	if err := f.Replace(j.w.path); err != nil {
		j.failed(f, err)
	}
}

// startOver begins another file, and has all States write to it.
func (j *journal) startOver(ctx context.Context) {
	f, err := worldfile.Create(j.path(), j.w.epoch, j.w.header)
	if err != nil {
		return // keep the current file; if writing to it has failed, that is already logged
	}
	j.size.Store(0)
	old := j.file.Swap(f)
	for _, s := range j.w.d.hosting.stateServers() {
		if s.Keep(ctx) != nil {
			return // the daemon ends, and the States write all
		}
	}
	if old != nil {
		_ = old.Close()
	} else {
		j.w.d.log.Info("writing the world file again")
	}
	j.complete(f)
}

// end is called when a file that has all is about to replace that of the journal.
func (j *journal) end() {
	if f := j.file.Load(); f != nil {
		_ = f.Close()
		_ = os.Remove(j.path()) // it is there if the daemon has ended while it was being renewed
	}
}
