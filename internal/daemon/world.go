package daemon

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/stored/migration"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// worldFile has the objects in memory for the next daemon that uses the data directory. While it is being renewed, newWorldFile has what is
// newer.
const (
	worldFile    = "world"
	newWorldFile = "world.new"
	endWorldFile = "world.end" // is written at an orderly end, and replaces worldFile

	spareWorldFile = "world.spare" // is never read: see spare
)

// runningFile exists from the start of a daemon to its orderly end, so the next one can tell a crash.
// It has the keywords and the levels that the daemon knows: see UnknownKeywords and Speaks.
const runningFile = "running"

// Values of Config.World. Without one nothing is kept.
const (
	worldEnd    = "end"
	worldAlways = "always"
)

// What the log says at the start.
const (
	beginsAnew = "starting the world from the database alone"
	goesOn     = "world restored: objects wait for the AI processes that ran them"
	crashed    = "the last daemon crashed or was killed"

	lostMemory  = "objects without a row, ram fields, locations of objects that are not persistent, and changes to db fields that were not written yet"
	lostObjects = "sessions, objects without a row, ram fields, and locations of objects that are not persistent"
	lostPlayers = "sessions, what the objects of players had only in memory, and the plain steps of the last second"
	lostAgent   = "the outcome of its players' open calls, and sessions that no other daemon has adopted"
)

// world keeps the objects in memory for the next daemon, and has those of the one before.
type world struct {
	d      *Daemon
	path   string
	epoch  uint32
	served uint32 // the last epoch before epoch in which a daemon has served, or a migration has run
	header worldfile.Header
	left   *wire.Replica // what the daemon before has left; nil: nothing
	loaded bool          // a file was loaded
	grown  bool          // the types of the database have grown since that file was written
	serves bool          // the States have all that was left

	crashes int // of the daemons before this one, in a row: see countCrash

	partitions []do.Partition
	journal    journal // see journals
}

// prepare is called as soon as the daemon has taken over the partitions.
func (w *world) prepare(d *Daemon, opening database.Opening, served uint32) {
	w.d, w.path, w.epoch = d, filepath.Join(d.cfg.Data, worldFile), opening.Epoch
	w.partitions, w.served = opening.Partitions, served
	w.header = worldfile.Header{Cluster: opening.Cluster.ID, Always: true, Boot: worldfile.BootID()}
}

// headerNow returns the header for a file that is begun now.
func (w *world) headerNow() worldfile.Header {
	h := w.header
	h.Level = w.d.level()
	return h
}

// open takes in what the daemon before this one has left, and begins to keep what the States of this one know.
func (w *world) open(ctx context.Context) error {
	// The crash is counted first, because reading the file may be what ends each daemon.
	followsCrash := w.d.followsCrash()
	w.d.written = append(w.d.written, w.beside(spareWorldFile), w.beside(crashesFile))
	if followsCrash {
		w.countCrash()
	}

	if w.kept() {
		if err := w.load(ctx); err != nil {
			return err
		}
	}
	w.d.reach(fileRead)

	if followsCrash {
		w.reportCrash()
	}
	if w.journals() {
		w.journal.open(w)
		w.d.reach(journalOpened)
	}
	return nil
}

// reportCrash says what the crash of the daemon before this one has lost, and ends a series of crashes.
func (w *world) reportCrash() {
	switch d := w.d; {
	case w.left == nil:
		w.forgetCrashes()
		d.log.Warn(crashed+": objects in memory are lost", "lost", "sessions, "+lostMemory)
	case w.crashes >= maxCrashes:
		w.recordCrashes(maxCrashes - 1) // the file can be read, so more crashes must not cost its rows
		w.left = unwrittenRows(w.left)
		d.log.Error("the daemon keeps crashing soon after its start, so it starts without its objects in memory: "+
			"look for the cause in the logs of the last daemons", "crashes", maxCrashes, "lost", lostObjects)
	default:
		d.log.Warn(crashed+": the world file has its objects", "lost", lostPlayers)
	}
}

// followsCrash reports whether the last daemon with this data directory did not end in order, and lets the next one tell.
func (d *Daemon) followsCrash() bool {
	path := filepath.Join(d.cfg.Data, runningFile)
	_, missing := os.Stat(path)
	d.written = append(d.written, path)
	if err := os.WriteFile(path, []byte(fields.KnownWords().String()+" "+wire.Spoken().Words()), 0o600); err != nil {
		d.log.Warn("the next daemon will not be able to report a crash of this one", "err", err)
	}
	return missing == nil
}

// UnknownKeywords returns which of some guarded keywords the daemon that runs on a data directory does not know.
func UnknownKeywords(data string, k fields.Words) fields.Words {
	text, _ := os.ReadFile(filepath.Join(data, runningFile)) // without the file, none is known
	return k.Without(string(text))
}

func (c *Config) keepsWorld() bool { return c.World == worldEnd || c.World == worldAlways }

func (w *world) kept() bool { return w.d != nil && w.d.cfg.keepsWorld() }

// journals reports whether changes are written as they happen. With worldEnd, that lasts only until endStart, so that a
// killed start keeps what it has loaded. Without a boot id the next daemon could not trust such a file.
func (w *world) journals() bool {
	return (w.d.cfg.World == worldAlways || w.loaded) && w.header.Boot != ""
}

// isCurrent reports whether no daemon has served since a file with an epoch was written.
func (w *world) isCurrent(epoch uint32) bool { return w.served <= epoch && epoch < w.epoch }

// load reads what was left. If that cannot be used, the file gets another name.
func (w *world) load(ctx context.Context) error {
	d, aside := w.d, w.path+asideSuffix
	if w.crashes >= maxReadCrashes {
		d.log.Error(beginsAnew+": the last daemons have all crashed while they read the saved objects: "+
			"check whether memory has run out", "file", aside, "lost", lostMemory)
		return setAside(w.beside(nextWorldFile), w.path, w.beside(newWorldFile))
	}

	d.reach(fileReading)
	schema, err := w.schema(ctx)
	if err != nil {
		return err
	}
	if err := w.adopt(schema); err != nil {
		return err
	}

	c, err := w.read()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		d.log.Warn(beginsAnew+": cannot read the saved objects", "file", aside, "lost", lostMemory, "err", err)
		return setAside(w.beside(newWorldFile), w.path) // left alone by a kill, newWorldFile would pass for the world
	}

	if why := w.unfit(c, schema); why != "" {
		level := slog.LevelWarn
		if d.cfg.Dev { // classes change all the time there
			level = slog.LevelInfo
		}
		d.log.Log(ctx, level, beginsAnew+": "+why, "file", aside, "lost", lostMemory)
		return setAside(w.path, w.beside(newWorldFile))
	}

	d.reach(fileDecoded)
	left, err := asleep(d.remains(ctx, schema), c, schema)
	if err != nil && (ctx.Err() != nil || errors.Is(err, database.ErrUnavailable)) { // the file is not at fault
		return fmt.Errorf("load %s: %w", w.path, err)
	}
	if err != nil {
		d.log.Warn(beginsAnew+": cannot read the saved objects", "file", aside, "lost", lostMemory, "err", err)
		return setAside(w.path, w.beside(newWorldFile))
	}

	w.left, w.loaded, w.grown = left, true, hasGrown(c, schema)
	d.log.Info(goesOn, "objects", len(w.left.Images))
	return nil
}

// asideSuffix ends the name of a file that no daemon loads.
const asideSuffix = ".old"

// setAside renames the files that exist, in the given order.
func setAside(paths ...string) error {
	for _, path := range paths {
		if err := os.Rename(path, path+asideSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// hasGrown reports whether schema has longer types than a file.
func hasGrown(c *worldfile.Content, schema *do.Schema) bool {
	before, err := do.ParseSchema([]byte(c.Schema))
	return err == nil && evolve.Grow(before, schema) != before
}

// read reads what the last daemon has written.
func (w *world) read() (*worldfile.Content, error) {
	c, err := worldfile.Read(w.path)
	newer, newErr := worldfile.Read(w.beside(newWorldFile))
	switch {
	case newErr != nil || len(newer.Replicas) == 0:
		return c, err
	case errors.Is(err, fs.ErrNotExist) || err == nil && newer.Epoch > c.Epoch:
		return newer, nil
	case err == nil && newer.Epoch == c.Epoch:
		newer.Replicas = append(c.Replicas, newer.Replicas...)
		return newer, nil
	}
	return c, err
}

// schema returns the cluster's schema, nil if there is none yet.
func (w *world) schema(ctx context.Context) (*do.Schema, error) {
	record, err := w.d.backend.Schema(ctx)
	if err != nil || record.Version == 0 {
		return nil, err
	}
	w.header.Schema = string(record.Text)
	return do.ParseSchema(record.Text)
}

// unfit says why a file does not fit the database.
func (w *world) unfit(c *worldfile.Content, schema *do.Schema) string {
	switch {
	case c.Cluster != w.header.Cluster:
		return "the file belongs to another database"
	case !w.isCurrent(c.Epoch):
		return cmp.Or(changedClass(c, schema), "the file is older than the database: otpd migrate up --replace "+
			"has run without it since, or the last daemon ran elsewhere, or was killed and had no journal")
	case !c.Ended && (c.Boot == "" || c.Boot != w.header.Boot):
		return "the machine has stopped, and the file may be older than the database"
	case schema == nil:
		return "the database has no classes"
	}
	return changedClass(c, schema)
}

// changedClass says why the classes of a file contradict those of the database, if they do.
func changedClass(c *worldfile.Content, schema *do.Schema) string {
	if c.Schema == "" || schema == nil {
		return ""
	}
	before, err := do.ParseSchema([]byte(c.Schema))
	if err != nil {
		return "its classes are from another release"
	}
	if fit, difference := evolve.Compare(evolve.Grow(before, schema), schema); fit == evolve.Incompatible {
		return "a class has changed: " + difference
	}
	if rename := migration.PendingValues(before, schema); rename != "" {
		return "a class has changed: " + rename
	}
	return ""
}

// of returns what was left in some partitions.
func (w *world) of(partitions []do.Partition) *wire.Replica {
	if w.left == nil {
		return nil
	}
	var mine [][]wire.Image
	for rest := w.left.Images; len(rest) > 0; { // they are in the order of their ids, which begin with the partition
		p := rest[0].Entry.DO.Partition()
		n := sort.Search(len(rest), func(i int) bool { return rest[i].Entry.DO.Partition() > p })
		if slices.Contains(partitions, p) {
			mine = append(mine, rest[:n])
		}
		rest = rest[n:]
	}
	part := *w.left
	part.Images = slices.Concat(mine...)
	return &part
}

// begin is called when the States have what was left.
func (w *world) begin() {
	w.serves, w.left = true, nil
	if w.journals() {
		w.journal.begin()
	}
}

// flushTime is how long a start waits for the States to write the rows of a file that no journal follows.
const flushTime = 5 * time.Second

// serve records in the database that the files of earlier epochs are outdated. It is called before any game or player
// can reach the States, which until then write only the changes that the loaded file has.
func (w *world) serve(ctx context.Context) error {
	keepsRows := w.d.cfg.World == worldAlways && w.journal.file.Load() != nil
	if w.loaded && !keepsRows {
		w.awaitRows(ctx)
	}

	ctx, cancel := context.WithTimeout(ctx, orderTime)
	defer cancel()
	if err := w.d.backend.MarkServed(ctx, w.epoch); err != nil {
		return fmt.Errorf("db: %w", err)
	}

	if w.crashes >= maxCrashes { // the objects that were suspected are gone for good
		w.forgetCrashes()
	}
	return nil
}

// awaitRows waits until the States have no unwritten rows, for up to flushTime.
func (w *world) awaitRows(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, flushTime)
	defer cancel()

	for _, s := range w.d.hosting.stateServers() {
		for {
			var dirty uint64
			err := s.Inspect(context.Background(), func(st *stateserver.State) { dirty = st.Counters().Dirty })
			if err != nil || dirty == 0 || !sleep.For(ctx, 5*time.Millisecond) {
				break
			}
		}
	}
}

// endStart is called when the start has succeeded. From then on, only worldAlways keeps the objects through a crash.
func (w *world) endStart() {
	if w.d == nil || (w.d.cfg.World == worldAlways && w.journals()) {
		return
	}

	if w.journals() {
		w.journal.discard()
	}
	w.forgetCrashes()
}

// save writes all that is in memory when the States have ended, and reports whether the next daemon will have it.
func (w *world) save() bool {
	var err error
	switch {
	case w.d != nil && !w.serves: // this daemon could not start, and the next one may
		if err := w.passOn(); err != nil {
			w.d.log.Warn("only a daemon of this release or a later one will load the world file", "err", err)
		}
		return true
	case !w.kept():
		return false
	default:
		err = w.write()
	}
	if err != nil && w.journal.seal() {
		w.d.log.Warn("could not write the world file at shutdown: the next daemon will recover from the journal",
			"err", err)
		return true
	}

	// A failed journal has most changes that the database lacks, so it is only given up for its room.
	if err != nil && w.journal.removeIfOutdated() && !disk.IsFull(err) {
		w.d.log.Error("could not write the world file at shutdown: the next daemon will have the world as it was "+
			"when the journal failed, unless the machine reboots first", "err", err)
		return false
	}

	if err != nil && w.removeOlder() {
		err = w.write()
	}
	if err != nil {
		w.d.log.Error("objects in memory are lost: the next daemon will start from the database alone", "err", err)
	}
	return err == nil
}

// removeOlder removes the files of the last daemon or of a failed journal, and reports whether that has made room.
func (w *world) removeOlder() bool {
	_ = os.Remove(w.beside(newWorldFile)) // it is rarely there
	return os.Remove(w.path) == nil
}

// lostRows returns an error if the States of a single daemon have ended with changes that the database lacks.
func (d *Daemon) lostRows() error {
	var dirty uint64
	for _, s := range d.hosting.stateServers() {
		dirty += s.Counters().Dirty
	}
	if dirty == 0 || d.cluster != nil {
		return nil
	}
	return fmt.Errorf("the last changes of %d stored objects are lost: they are in neither the database nor the world file", dirty)
}

func (w *world) write() error {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if _, err := w.schema(ctx); err != nil { // the database is away, so the file is all the more needed: it has the changes that wait
		db := w.d.hosting.db
		if db == nil || db.LastSchema() == nil {
			return err
		}
		w.header.Schema = string(db.LastSchema().Text())
	}
	w.header.Always = false
	w.journal.spare.giveTo(w.beside(endWorldFile))
	f, err := worldfile.Create(w.beside(endWorldFile), w.epoch, w.headerNow())
	if err != nil {
		return err
	}
	for _, s := range w.d.hosting.stateServers() {
		last := s.Last()
		if last == nil { // another daemon has the world
			return f.Remove()
		}
		if err := f.Add(last); err != nil {
			return errors.Join(err, f.Remove())
		}
	}
	if err := f.End(); err != nil {
		return err
	}
	w.journal.end()
	return f.Replace(w.path)
}

// remains returns empty Remains, which read the outcome records of open transactions in the database.
func (d *Daemon) remains(ctx context.Context, schema *do.Schema) *stateserver.Remains {
	return &stateserver.Remains{Outcome: func(tx do.ID) (bool, error) {
		results, err := d.backend.Do(ctx, schema, []database.Op{{Kind: database.OpOutcome, ID: tx}})
		if err != nil {
			return false, err
		}
		return results[0].Committed, results[0].Err
	}}
}

// asleep returns the objects of a file for the States of a new world. Their values have the types of schema, which may have grown.
func asleep(remains *stateserver.Remains, c *worldfile.Content, schema *do.Schema) (*wire.Replica, error) {
	before, written := schema, schema
	if c.Schema != "" {
		var err error
		if before, err = do.ParseSchema([]byte(c.Schema)); err != nil {
			return nil, err
		}
	}
	if evolve.Grow(before, schema) != before {
		if c.Always { // a journal need not name all classes and fields that it has values of
			return nil, errors.New("types have grown, and the last daemon did not shut down cleanly")
		}
		written = before
	}
	for _, r := range c.Replicas {
		remains.Add(r)
	}
	left, err := remains.Asleep(written, !c.Ended)
	if err != nil || (!c.Always && written == schema) {
		return left, err
	}
	for i := range left.Images {
		img := &left.Images[i]
		img.Entry.Fields, err = grownValues(img.Entry.Fields, written.ByNumber(img.Entry.Class), schema.ByNumber(img.Entry.Class))
		if len(img.Row) > 0 && err == nil {
			row := img.Row[0]
			row.Fields, err = grownValues(row.Fields, written.ByNumber(row.Class), schema.ByNumber(row.Class))
			img.Row = []wire.RowImage{row}
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", img.Entry.DO, err)
		}
	}
	return left, nil
}

// grownValues converts the values of an object from one version of its class to another, and checks them.
func grownValues(values fields.Map, from, to *do.Class) (fields.Map, error) {
	var grown []fields.Pair
	for it := values.Iter(); from != nil && to != nil && it.Next(); {
		was, f := from.Field(it.Number()), to.Field(it.Number())
		if was == nil || f == nil || f.CheckForm(it.Value()) == nil {
			continue
		}
		v, err := f.Reshape(was, it.Value(), nil)
		if err == nil {
			err = f.CheckForm(v)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f, err)
		}
		grown = append(grown, fields.Pair{Number: f.Number, Value: v})
	}
	if grown == nil {
		return values, nil
	}
	return fields.Merge(values, fields.MapOf(grown...)), nil
}

// nextWorldFile is written by a migration before it commits, and replaces worldFile afterwards. If the migration is killed in between,
// whoever comes next can tell by the file's epoch and schema whether the database has committed.
const nextWorldFile = "world.next"

// WorldKeeper is the migration.Keeper of a data directory's world file, and of the shards that a cluster has saved.
type WorldKeeper struct {
	Data   string // the directory, if it is known
	DryRun bool

	stopped migration.Stopped
	written bool
}

// Load implements migration.Keeper.
func (k *WorldKeeper) Load(s migration.Stopped) (*migration.World, error) {
	k.stopped, k.written = s, false
	var snapshots [][]byte
	for _, snapshot := range s.Snapshots {
		snapshots = append(snapshots, snapshot.Data)
	}
	if err := checkSavedLevel(k.Data, snapshots, s.Level); err != nil {
		return nil, err
	}

	remains := &stateserver.Remains{Outcome: s.Committed}
	var left *wire.Replica
	var err error
	if len(s.Snapshots) > 0 {
		var saved []sqldb.Saved
		for _, snapshot := range s.Snapshots {
			saved = append(saved, sqldb.Saved(snapshot))
		}
		if left, err = load(remains, saved, s.Schema); err != nil {
			return nil, fmt.Errorf("read the objects that the cluster has saved; to go on without them, delete the rows of otpd_saved: %w", err)
		}
	} else if left, err = k.loadFile(remains); err != nil {
		return nil, fmt.Errorf("read %s; to go on without its objects, remove it: %w", filepath.Join(k.Data, worldFile), err)
	}
	if left == nil {
		return nil, nil
	}
	return &migration.World{Images: left.Images}, nil
}

// loadFile returns nil if the next daemon would not use the file either.
func (k *WorldKeeper) loadFile(remains *stateserver.Remains) (*wire.Replica, error) {
	if k.Data == "" {
		return nil, nil
	}
	s := &k.stopped
	w := &world{path: filepath.Join(k.Data, worldFile), epoch: s.Epoch + 1, header: worldfile.Header{Cluster: s.Cluster, Boot: worldfile.BootID()}}
	w.served = s.Served
	c, err := w.migrated(s.Schema), error(nil)
	if c == nil {
		c, err = w.read()
	} else if !k.DryRun {
		err = w.adopt(s.Schema)
	}
	if errors.Is(err, fs.ErrNotExist) || err == nil && w.unfit(c, s.Schema) != "" {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return asleep(remains, c, s.Schema)
}

// Save implements migration.Keeper.
func (k *WorldKeeper) Save(epoch uint32, schema *do.Schema, world *migration.World) ([]byte, error) {
	all := &wire.Replica{Partitions: k.stopped.Partitions, Epoch: epoch, Images: world.Images}
	if len(k.stopped.Snapshots) > 0 {
		return worldfile.Encode(all, k.stopped.Level), nil
	}
	header := worldfile.Header{Cluster: k.stopped.Cluster, Schema: string(schema.Text()), Level: k.stopped.Level}
	f, err := worldfile.Create(filepath.Join(k.Data, nextWorldFile), epoch, header)
	if err != nil {
		return nil, err
	}
	if err := f.Add(all); err != nil {
		return nil, errors.Join(err, f.Remove())
	}
	if err := f.End(); err != nil {
		return nil, err
	}
	k.written = true
	disk.Inherit(filepath.Join(k.Data, nextWorldFile))
	return nil, f.Replace(filepath.Join(k.Data, nextWorldFile)) // so that its name survives a power cut
}

// Committed is called when the database has committed the job.
func (k *WorldKeeper) Committed() error {
	if !k.written {
		return nil
	}
	return os.Rename(filepath.Join(k.Data, nextWorldFile), filepath.Join(k.Data, worldFile))
}

// Running reports whether a daemon is using the data directory.
func (k *WorldKeeper) Running() bool {
	if k.Data == "" {
		return false
	}
	unlock, err := Lock(k.Data)
	if err == nil {
		_ = unlock() // it only closes the directory
	}
	return errors.Is(err, ErrLocked)
}

func (w *world) beside(name string) string { return filepath.Join(filepath.Dir(w.path), name) }

// migrated returns the file of a migration that has committed and was killed, nil if there is none. The file of
// one that has not committed has the epoch that the next start takes, so isCurrent would not tell the two apart.
func (w *world) migrated(schema *do.Schema) *worldfile.Content {
	c, err := worldfile.Read(w.beside(nextWorldFile))
	if err != nil || schema == nil || c.Cluster != w.header.Cluster || c.Epoch != w.served ||
		c.Schema != string(schema.Text()) {
		return nil
	}
	return c
}

// adopt puts that file in its place, and removes the file of a migration that has not committed.
func (w *world) adopt(schema *do.Schema) error {
	if w.migrated(schema) != nil {
		return os.Rename(w.beside(nextWorldFile), w.path)
	}
	if err := os.Remove(w.beside(nextWorldFile)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
