package daemon

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/sys/throttle"
	"github.com/otpd/otpd/stateserver"
)

// journal adds to the world file what changes in the States, before anybody hears of it. When the file has become much
// larger than the world, it is renewed: another one is begun in the spare room, and replaces it when all States have
// written their objects there.
//
// After a write has failed, the file still has the world of that moment, with the changes that the database lacks. So
// it stays until the database is written again. From then on it would undo newer changes, and is removed.
type journal struct {
	// Set before the States run, then read-only.
	w     *world
	renew chan struct{}

	running *stage // of run; set by begin

	// Owned by open and begin, and then by run.
	spare     spare
	room      int64            // bytes that are reserved for file
	written   *do.Schema       // the value of schema when the header of file was made
	retries   throttle.Limiter // of attempts after a failure
	notBefore time.Time        // of the next file, after one could not be created

	file   atomic.Pointer[worldfile.File] // that the States write to; nil: none
	limit  atomic.Int64                   // the size of file at which it is renewed
	round  atomic.Uint64                  // raised when the States have to write their plain steps
	schema atomic.Pointer[do.Schema]      // the last that a State has learned
	failed atomic.Bool                    // the files lack changes. It changes under mu

	mu       sync.Mutex
	left     bool   // the files of the failed journal are still there
	dbWrites uint64 // with left: the database's count of writes at the failure
}

const (
	stepsEvery   = time.Second      // plain steps are written after so long
	journalAgain = 10 * time.Second // between two attempts to replace a journal that has failed or has no room
)

// open begins the first file, before the States are there. If that fails, run tries again.
func (j *journal) open(w *world) {
	j.w, j.renew = w, make(chan struct{}, 1)
	j.spare.path = w.beside(spareWorldFile)

	var last int64
	if info, err := os.Stat(w.path); err == nil {
		last = info.Size()
	}
	j.spare.reserve(2 * last)

	f, err := j.createFirst()
	if err != nil {
		j.failed.Store(true)
		j.complain(err)
		return
	}
	j.file.Store(f)
}

// createFirst begins a file that has the world together with that of the last daemon, until it is complete.
func (j *journal) createFirst() (*worldfile.File, error) {
	w := j.w
	if w.left == nil {
		return j.create(newWorldFile)
	}

	if err := w.inherit(); err != nil {
		return nil, err
	}
	w.d.reach(fileInherited)

	f, err := j.create(newWorldFile)
	if err != nil { // the last daemon's file would pass for a journal that has all changes
		return nil, errors.Join(err, worldfile.Restamp(w.path, w.epoch-1))
	}
	return f, nil
}

// inherit makes worldFile a file of this daemon that has all that was left. If the last daemon was killed during a
// renewal, a part of that is in newWorldFile, which the next journal is about to overwrite. The next journal is read
// on top of worldFile, so both must have the same types.
func (w *world) inherit() error {
	if !w.grown && !w.isSplit() {
		return worldfile.Restamp(w.path, w.epoch)
	}

	f, err := worldfile.Create(w.beside(endWorldFile), w.epoch, w.headerNow())
	if err != nil {
		return err
	}

	all := *w.left
	all.Partitions = w.partitions
	if err := f.Add(&all); err != nil {
		return errors.Join(err, f.Remove())
	}
	if err := f.Close(); err != nil {
		return err
	}
	return f.Replace(w.path)
}

// isSplit reports whether newWorldFile has a part of the world that was left.
func (w *world) isSplit() bool {
	newer, err := worldfile.Read(w.beside(newWorldFile))
	return err == nil && len(newer.Replicas) > 0 && w.isCurrent(newer.Epoch)
}

// create begins a file in the spare room.
func (j *journal) create(name string) (*worldfile.File, error) {
	header, schema := j.w.headerNow(), j.schema.Load()
	if schema != nil {
		header.Schema = string(schema.Text())
	}

	room := j.spare.giveTo(j.w.beside(name))
	f, err := worldfile.Create(j.w.beside(name), j.w.epoch, header)
	if err != nil {
		return nil, err
	}

	j.room, j.written = room, schema
	j.limit.Store(0)
	return f, nil
}

// attach makes a state server write to the journal, if there is one.
func (j *journal) attach(options *stateserver.Options) {
	if j.w != nil {
		options.Keep, options.JournalFailed = (&journalWriter{journal: j}).write, j.failed.Load
	}
}

// journalWriter writes the changes of one State. That State's goroutine owns it.
type journalWriter struct {
	journal *journal
	file    *worldfile.File // that has all that the State knows
	round   uint64
	schema  *do.Schema
}

func (jw *journalWriter) write(im *stateserver.Images) {
	j := jw.journal
	if j.failed.Load() {
		j.removeIfOutdated()
	}
	if schema := im.Schema(); schema != jw.schema {
		jw.schema = schema
		j.schema.Store(schema)
		j.renewSoon()
	}

	f := j.file.Load()
	switch {
	case f == nil:
		im.Unfollow()
		jw.file = nil
		return
	case f != jw.file:
		im.Follow()
		jw.file = f
	}

	round := j.round.Load()
	changes := im.Journal(round != jw.round)
	if jw.round = round; changes == nil {
		return
	}

	if err := f.Add(changes); err != nil {
		j.fail(f, err)
	} else if j.isFull(f) {
		j.renewSoon()
	}
}

// isFull is false until the file is complete.
func (j *journal) isFull(f *worldfile.File) bool {
	limit := j.limit.Load()
	return limit > 0 && f.Size() > limit
}

// renewSoon has run look whether another file is due, if the world has a journal.
func (j *journal) renewSoon() {
	select {
	case j.renew <- struct{}{}:
	default:
	}
}

// fail gives up a file.
func (j *journal) fail(f *worldfile.File, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()

	if !j.file.CompareAndSwap(f, nil) {
		return // another State has noticed
	}
	_ = f.Close()

	if !j.failed.Swap(true) {
		j.left, j.dbWrites = true, j.w.d.databaseWrites()
		j.complain(err)
		j.renewSoon()
	}
}

func (j *journal) complain(err error) {
	j.w.d.log.Error("cannot write the world file: objects in memory will be lost if the daemon is killed now, "+
		"and stored changes are refused whenever the database takes none. Free some disk space", "err", err)
}

// databaseWrites returns a number that changes whenever the database has stored something.
func (d *Daemon) databaseWrites() uint64 {
	if db := d.hosting.databaseServer(); db != nil {
		return db.Writes()
	}
	return 0
}

// removeIfOutdated removes the files of a failed journal if the database is newer. It reports whether they remain.
func (j *journal) removeIfOutdated() (left bool) {
	j.mu.Lock()
	defer j.mu.Unlock()

	if j.left && j.w.d.databaseWrites() != j.dbWrites {
		j.removeLeft()
	}
	return j.left
}

// removeLeft removes the files of a journal that has ended. The caller holds mu.
func (j *journal) removeLeft() {
	j.left = false
	for _, path := range []string{j.w.path, j.w.beside(newWorldFile)} {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			j.w.d.log.Error("an outdated world file is left: remove it before the next start", "err", err)
		}
	}
	disk.SyncDir(j.w.d.cfg.Data)
}

// begin has all States write to the first file, puts that in its place, and starts run.
func (j *journal) begin() {
	if f := j.file.Load(); f != nil && j.writeAll() {
		j.w.d.reach(journalFilled)
		j.complete(f)
	}

	s, ctx := j.w.d.begin()
	j.running = s
	j.w.d.serve(s, ctx, "world", j.run)
}

// discard ends the journal while the States go on. Its file is made outdated rather than removed, because it holds
// room that a clean shutdown can fall back on.
func (j *journal) discard() {
	j.running.cancel()
	j.running.wg.Wait()
	j.spare.release()

	j.mu.Lock()
	defer j.mu.Unlock()

	// The epoch goes first: a kill must not leave a current file that lacks changes.
	if j.failed.Load() || worldfile.Restamp(j.w.path, 0) != nil {
		j.removeLeft()
	}
	if f := j.file.Swap(nil); f != nil {
		_ = f.Seal() // it releases the unused room, and no daemon reads the file
	}
	j.failed.Store(false)
}

// run has the plain steps written from time to time, and renews the journal when that is due.
func (j *journal) run(ctx context.Context) error {
	steps, survived := time.Tick(stepsEvery), time.After(crashWindow)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-survived:
			j.w.forgetCrashes()
		case <-steps:
			j.round.Add(1)
			j.writeAll()
		case <-j.renew:
		}

		if j.isDue(time.Now()) {
			j.startOver()
		}
	}
}

// writeAll has each State write what is due, and reports whether all did. A State that has ended cannot.
func (j *journal) writeAll() bool {
	for _, s := range j.w.d.hosting.stateServers() {
		if s.Keep(context.Background()) != nil {
			return false
		}
	}
	return true
}

// isDue reports whether another file has to be begun. It also makes up for room that could not be reserved before.
func (j *journal) isDue(now time.Time) bool {
	if now.Before(j.notBefore) {
		return false
	}

	f := j.file.Load()
	if f != nil && (j.isFull(f) || j.hasOldHeader(f)) {
		return true
	}

	healthy := f != nil && j.room > 0
	if (healthy && j.spare.size > 0) || !j.retries.Allow(now, journalAgain) {
		return false
	}

	j.spare.reserve(j.room)
	return f == nil || (!healthy && j.spare.size > 0)
}

// hasOldHeader reports whether the world has another level or other classes than a file says.
func (j *journal) hasOldHeader(f *worldfile.File) bool {
	if schema := j.schema.Load(); schema != j.written && schema != nil {
		if string(schema.Text()) != f.Header().Schema {
			return true
		}
		j.written = schema
	}
	return f.Header().Level != j.w.d.level()
}

// startOver begins another file, and has all States write to it.
func (j *journal) startOver() {
	name := newWorldFile
	if j.failed.Load() { // the old files lack changes, so no daemon must read the new one together with them
		name = spareWorldFile
	}

	f, err := j.create(name)
	if err != nil { // the present file goes on, if there is one
		j.notBefore = time.Now().Add(journalAgain)
		return
	}

	old := j.file.Swap(f)
	written := j.writeAll()
	if old != nil {
		_ = old.Close()
	}
	if written {
		j.complete(f)
	}
}

// complete puts a file in its place that has all objects, and reserves the room for the next one.
func (j *journal) complete(f *worldfile.File) {
	// An open file keeps its room. Otherwise the database could take that room while the directory is synced.
	old, _ := os.Open(j.w.path) // a new world has none
	world := f.Size()
	if err := j.replace(f); err != nil {
		j.fail(f, err)
	}
	_ = old.Close()
	if j.file.Load() != f {
		return
	}

	// The last quarter of the room is for what changes until the renewal has begun.
	j.limit.Store(max(cmp.Or(j.room, j.spare.least())*3/4, world*3/2))
	j.spare.reserve(roomTimes * world)
}

func (j *journal) replace(f *worldfile.File) error {
	j.mu.Lock()
	defer j.mu.Unlock()

	if j.file.Load() != f { // it has failed meanwhile
		return nil
	}
	if j.left {
		j.removeLeft()
	}
	if err := f.Replace(j.w.path); err != nil {
		return err
	}

	if j.failed.Swap(false) {
		j.w.d.log.Info("writing the world file again")
	}
	return nil
}

// seal ends the journal in order, so that it survives a reboot. It reports whether the next daemon will have all
// changes from it. The States have ended.
func (j *journal) seal() bool {
	f := j.file.Load()
	if f == nil || j.failed.Load() {
		return false
	}

	if err := f.Seal(); err != nil {
		j.w.d.log.Warn("the journal will not survive a reboot: start the daemon before that", "err", err)
	}
	return true
}

// end is called when a file that has all objects is about to replace that of the journal.
func (j *journal) end() {
	if j.w == nil {
		return
	}

	if f := j.file.Swap(nil); f != nil {
		_ = f.Close()
	}
	_ = os.Remove(j.w.beside(newWorldFile)) // it is there if the journal has failed while it was being renewed
}
