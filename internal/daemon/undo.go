package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/daemon/worldfile"
	"github.com/otpd/otpd/internal/sys/disk"
	"github.com/otpd/otpd/wire"
)

// A start that is refused must leave the database and the saved world to the program that ran before. Most refusals
// come before anything has changed. The others, such as an error of the game's Start, are followed by what is here.

// undoTime is how long the database has to take back the changes of a start.
const undoTime = 10 * time.Second

// undoStart takes back what the start has changed in the database, unless it has succeeded. The roles have stopped.
func (d *Daemon) undoStart() error {
	if d.backend == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), undoTime)
	defer cancel()
	return d.backend.Undo(ctx, d.worldFits)
}

// worldFits reports whether an earlier schema has all classes and fields of the objects in memory.
func (d *Daemon) worldFits(earlier *do.Schema) bool {
	if d.cfg.Cluster { // the shards are saved or handed over already
		return false
	}

	for _, s := range d.hosting.stateServers() {
		last := s.Last()
		if last == nil { // another daemon has the world
			return false
		}
		for i := range last.Images {
			if !imageFits(&last.Images[i], earlier) {
				return false
			}
		}
	}
	return true
}

func imageFits(img *wire.Image, s *do.Schema) bool {
	for _, row := range img.Row {
		if !declares(s.ByNumber(row.Class), row.Fields) {
			return false
		}
	}
	return declares(s.ByNumber(img.Entry.Class), img.Entry.Fields)
}

// declares reports whether a class exists, and has a field for each value.
func declares(class *do.Class, values fields.Map) bool {
	if class == nil {
		return false
	}

	for it := values.Iter(); it.Next(); {
		if n := it.Number(); !class.Declares(n) && class.Field(n) == nil {
			return false
		}
	}
	return true
}

// passOn gives the files of the daemon before this one the present epoch, when this one has ended before its States
// had the objects. A daemon of 0.7.0 would otherwise take the files for older than the database.
func (w *world) passOn() error {
	if disk.Exists(w.beside(nextWorldFile)) {
		ctx, cancel := context.WithTimeout(context.Background(), undoTime)
		defer cancel()
		schema, err := w.schema(ctx)
		if err != nil {
			return err
		}
		if err := w.adopt(schema); err != nil {
			return err
		}
	}

	c, unreadable := w.read()
	switch {
	case unreadable != nil || c.Cluster != w.header.Cluster || !w.isCurrent(c.Epoch):
		return nil //nolint:nilerr // the next daemon reports it
	case w.isSplit(): // a kill between two restamps would part the files
		return w.rewrite(c)
	}
	return worldfile.Restamp(w.path, w.epoch)
}

// rewrite replaces worldFile by a file with some content and the present epoch.
func (w *world) rewrite(c *worldfile.Content) error {
	f, err := worldfile.Create(w.beside(endWorldFile), w.epoch, c.Header)
	if err != nil {
		return err
	}
	for _, r := range c.Replicas {
		if err := f.Add(r); err != nil {
			return errors.Join(err, f.Remove())
		}
	}

	finish := f.Close
	if c.Ended {
		finish = f.End
	}
	if err := finish(); err != nil {
		return err
	}
	return f.Replace(w.path)
}
