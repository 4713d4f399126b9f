package daemon

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/database/sqldb"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/wire"
)

// A daemon writes only the level of its world, which the database has: see wire.Level.

// levelEvery is the time between two looks at the level.
const levelEvery = time.Second

// level returns the level that this daemon writes.
func (d *Daemon) level() wire.Level { return d.director.Level() }

func (d *Daemon) setLevel(level wire.Level) { d.director.SetLevel(level) }

// readLevel returns the level of the database at the start. It refuses a saved world of a higher level, which is newer
// than the rows, and which nothing must set aside.
func (d *Daemon) readLevel(ctx context.Context) (level wire.Level, err error) {
	var snapshots [][]byte
	if d.cfg.Cluster { // first: one that is saved later may have a later level
		if snapshots, err = d.backend.SavedHeads(ctx); err != nil {
			return 0, fmt.Errorf("db: %w", err)
		}
	}
	if level, err = d.backend.FollowLevel(ctx); err != nil {
		return 0, fmt.Errorf("db: %w", err)
	}

	if !d.cfg.keepsWorld() {
		return level, nil
	}
	return level, checkSavedLevel(d.cfg.Data, snapshots, level)
}

// checkSavedLevel returns an error if a snapshot of a cluster, or a world file in a data directory, has a higher level
// than the database. data may be empty.
func checkSavedLevel(data string, snapshots [][]byte, level wire.Level) error {
	const advice = "use the release and the database that belong to it. To go on without its objects"
	level = max(level, wire.OldestLevel) // a check or a plan leaves an older format as it is

	for _, snapshot := range snapshots {
		if err := worldfile.CheckLevel(bytes.NewReader(snapshot), level); err != nil {
			return fmt.Errorf("cannot load the cluster's saved world: %w: %s, delete the rows of otpd_saved",
				err, advice)
		}
	}
	if data == "" {
		return nil
	}

	for _, name := range []string{worldFile, newWorldFile} {
		path := filepath.Join(data, name)
		f, err := os.Open(path)
		if err != nil {
			continue // whoever loads the world reports that
		}

		err = worldfile.CheckLevel(f, level)
		_ = f.Close() // it was only read
		if err != nil {
			return fmt.Errorf("cannot load %s: %w: %s, move the file away", path, err, advice)
		}
	}
	return nil
}

// followLevel takes over each level to which the world is raised. It fails if this release does not speak one.
func (d *Daemon) followLevel(ctx context.Context) error {
	if level := d.level(); level < wire.NewestLevel {
		d.log.Info("the upgrade of otpd is not finished: see otpd status", "level", level, "newest", wire.NewestLevel)
	}

	warned := false
	for tick := time.Tick(levelEvery); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return nil
		}

		limited, cancel := context.WithTimeout(ctx, orderTime)
		level, err := d.backend.FollowLevel(limited)
		cancel()

		switch {
		case errors.Is(err, database.ErrNewer):
			return err
		case errors.Is(err, sqldb.ErrLevelLost) && !warned: // others report an outage
			warned = true
			d.log.Error("the database has lost its level: run otpd upgrade finish again",
				"err", err)
		case level > d.level():
			d.setLevel(level)
			d.world.journal.renewSoon() // its header names the level
			d.log.Info("the upgrade is finished: the world has a new level", "level", level)
		}
	}
}

// Speaks reports whether the daemon that runs on a data directory speaks a level.
func Speaks(data string, level wire.Level) bool {
	text, _ := os.ReadFile(filepath.Join(data, runningFile)) // without the file, it speaks none
	return slices.Contains(strings.Fields(string(text)), level.Word())
}

// Level returns the highest level that a daemon writes, or 0 if the daemons are of a release without levels.
func (s *Status) Level() (level wire.Level) {
	for _, d := range s.Daemons {
		level = max(level, d.Level)
	}
	return level
}

// NewestLevel returns the highest level that any daemon speaks.
func (s *Status) NewestLevel() (level wire.Level) {
	for _, d := range s.Daemons {
		level = max(level, d.Speaks.Newest)
	}
	return level
}

// Behind names the daemons that may be running, and have not said that they speak a level.
func (s *Status) Behind(level wire.Level) (names []string) {
	for _, d := range s.Daemons {
		switch {
		case d.State == StateDead || d.Speaks.Has(level):
		case d.Release == "": // it has said nothing
			names = append(names, fmt.Sprintf("%s (%s, so its release is unknown)", d.title(), d.State))
		default:
			names = append(names, d.title())
		}
	}
	return names
}

// ProgramsBehind returns the names of the AI programs that do not speak a level, each once. They keep working at that
// level, but a daemon of the next one does not start beside them.
func (s *Status) ProgramsBehind(level wire.Level) (names []string) {
	for _, p := range s.Processes {
		if p.Level != 0 && p.Level < level && !slices.Contains(names, p.Name) {
			names = append(names, p.Name)
		}
	}
	return names
}
