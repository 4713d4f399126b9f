package sqldb

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// trial records what a starting daemon has changed that would keep the previous program from running again: the format,
// and the schema record. Tables and columns that were added for classes disturb no program, and are not recorded.
type trial struct {
	// Set by OpenOnTrial, then read-only.
	format int           // from which the database was converted; 0 if it was not
	tables []string      // that the conversion has made
	over   chan struct{} // closed by Keep

	mu     sync.Mutex
	record database.SchemaRecord // before this backend has changed it
	wrote  uint64                // the version that it has written last; 0 if none
}

// replaces notes that the backend writes the schema record that follows before.
func (t *trial) replaces(before database.SchemaRecord) {
	t.mu.Lock()
	defer t.mu.Unlock()

	// A transaction may be repeated. Any other version is the work of another process, which has to stay.
	ours := t.wrote != 0 && (before.Version == t.wrote || before.Version+1 == t.wrote)
	if !ours {
		t.record = before
	}
	t.wrote = before.Version + 1
}

// OpenOnTrial is Open for a daemon whose start may still be refused. It calls Keep when it has started, or else Undo.
func OpenOnTrial(ctx context.Context, address string) (*Backend, error) {
	b, err := OpenAsIs(ctx, address)
	if err != nil {
		return nil, err
	}

	t := &trial{over: make(chan struct{})}
	if err := b.convertOnTrial(ctx, t); err != nil {
		return nil, errors.Join(during("open", err), b.Close())
	}
	b.trial.Store(t)
	return b, nil
}

// convertOnTrial is Convert, and records the conversion in t.
func (b *Backend) convertOnTrial(ctx context.Context, t *trial) error {
	got := 0
	err := b.engine.transact(ctx, reading, func(tx transaction) (err error) {
		got, err = b.readFormat(ctx, tx)
		return err
	})
	if err != nil || b.speaks(got) {
		return err
	}

	return b.change(ctx, func(tx transaction) error {
		t.format, t.tables = 0, nil
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		got, err := b.readFormat(ctx, tx)
		if err != nil || b.speaks(got) { // another process was faster
			return err
		}

		before, err := b.readCatalog(ctx, tx)
		if err != nil {
			return err
		}
		if err := b.upgrade(ctx, tx); err != nil {
			return err
		}
		after, err := b.readCatalog(ctx, tx)
		if err != nil {
			return err
		}

		t.format = got
		for table := range after.columns {
			if before.columns[table] == nil && strings.HasPrefix(table, "otpd_") {
				t.tables = append(t.tables, table)
			}
		}
		return nil
	})
}

// Keep ends the trial, if there is one: the changes stay.
func (b *Backend) Keep() {
	if t := b.trial.Swap(nil); t != nil {
		close(t.over)
	}
}

// awaitTrial waits until a conversion is there to stay. The chores that follow it cannot be undone.
func (b *Backend) awaitTrial(ctx context.Context) error {
	t := b.trial.Load()
	if t == nil || t.format == 0 {
		return nil
	}

	select {
	case <-t.over:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("database: complete the tables: %w: %w", database.ErrUnavailable, ctx.Err())
	}
}

// Undo ends the trial of a daemon that could not start, and whose roles have stopped. The database gets its earlier
// schema record back if unused reports that nothing in memory needs the later one, and then its earlier format.
// Everything stays if another daemon has begun to use the database.
func (b *Backend) Undo(ctx context.Context, unused func(earlier *do.Schema) bool) error {
	t := b.trial.Swap(nil)
	if t == nil || (t.format == 0 && t.wrote == 0) {
		return nil
	}

	if b.depart != nil { // its own sign of life would count as that of another daemon
		b.depart()
		b.depart = nil
	}

	return during("undo the changes of this start", b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}
		if b.isPostgres() {
			if err := execute(ctx, tx, lockDaemons); err != nil {
				return err
			}
		}
		sign, err := b.lastSign(ctx, tx)
		if err != nil || sign != "" {
			return err
		}

		if err := b.undoSchema(ctx, tx, t, unused); err != nil {
			return err
		}
		return b.undoFormat(ctx, tx, t)
	}))
}

func (b *Backend) undoSchema(ctx context.Context, tx transaction, t *trial, unused func(*do.Schema) bool) error {
	now, err := b.readSchema(ctx, tx)
	if err != nil || t.record.Version == 0 || now.Version != t.wrote {
		return err
	}

	earlier, err := parseRecord(t.record)
	if err != nil || !unused(earlier) {
		return err
	}
	return b.storeRecord(ctx, tx, t.record.Version, t.record.Text)
}

// undoFormat takes the conversion back, unless the tables that it has made hold data of the game by now.
func (b *Backend) undoFormat(ctx context.Context, tx transaction, t *trial) error {
	if t.format == 0 {
		return nil
	}

	got, err := b.readFormat(ctx, tx)
	if err != nil || wire.Level(got) > b.levels.Oldest { // the level has been raised since
		return err
	}

	for _, table := range t.tables {
		if table != asideName && table != "otpd_saved" { // the others have no data of the game
			continue
		}
		rows, err := tx.query(ctx, statement{sql: "SELECT 1 FROM " + table + " LIMIT 1"})
		if err != nil || len(rows) > 0 {
			return err
		}
	}

	undo := []statement{{sql: fmt.Sprint("UPDATE otpd_meta SET format = ", t.format)}}
	for _, table := range t.tables {
		undo = append(undo, statement{sql: "DROP TABLE " + table})
	}
	return execute(ctx, tx, undo...)
}

// checkNotUndone takes the column format of otpd_meta, and returns an error if that is no level of this release.
func (b *Backend) checkNotUndone(rows []sqlRow) error {
	got, _ := asInt(rows[0][0])
	if wire.Level(got) > b.levels.Newest {
		return fmt.Errorf("%w: an upgrade was finished while this daemon started: use a newer otpd", database.ErrNewer)
	}
	if !b.speaks(int(got)) {
		return fmt.Errorf("%w: its format has changed to %d while this daemon started: start it again",
			database.ErrSchema, got)
	}
	return nil
}
