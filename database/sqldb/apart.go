package sqldb

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// A batch is first run as a whole. Only after that has failed is it run apart, so that the operations at fault fail alone.

// runApart runs the jobs of a batch that has failed as a whole.
func (b *batch) runApart(ctx context.Context, tx transaction) error {
	if b.impatient() {
		if err := b.failBlocked(ctx, tx); err != nil {
			return err
		}
	}
	run := b.runAlone
	if _, ok := b.d.(postgresDialect); ok {
		rows, err := tx.query(ctx, statement{sql: "SELECT 1 FROM pg_trigger WHERE tginitdeferred LIMIT 1"})
		if err != nil {
			return ownTables(err)
		}
		if b.defers = len(rows) > 0; b.defers {
			run = b.runDeferring
		}
	}
	return b.bisect(ctx, tx, b.jobs, func(j *job) error {
		err := inSavepoint(ctx, tx, func() error { return run(ctx, tx, j) })
		if b.last && errors.Is(err, errAgain) {
			err = fmt.Errorf("%w: %w", database.ErrFailed, err)
		}
		return ignoreOutcome(j, err)
	})
}

// bisect runs jobs of which some fail: each half together if it can, and in the end a few of them alone. So one failure among
// n jobs costs about 2 log n attempts.
func (b *batch) bisect(ctx context.Context, tx transaction, jobs []*job, alone func(*job) error) error {
	for half := range slices.Chunk(jobs, max(1, (len(jobs)+1)/2)) {
		var err error
		if len(half) == 1 {
			half[0].reset()
			err = alone(half[0])
		} else if err = inSavepoint(ctx, tx, func() error { return b.runJobs(ctx, tx, half) }); errors.Is(err, errApart) || b.last && errors.Is(err, errAgain) {
			err = b.bisect(ctx, tx, half, alone)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// runAlone runs one job. If it fails, the caller undoes it.
func (b *batch) runAlone(ctx context.Context, tx transaction, j *job) error {
	if j.parts == nil {
		if err := j.complete(b.d); err != nil {
			return err
		}
		return j.run(ctx, tx)
	}
	err := b.bisect(ctx, tx, j.parts, func(p *job) error {
		if err := b.runAlone(ctx, tx, p); err != nil {
			return blame(j.result, p.op, p.result, err)
		}
		return nil
	})
	if err == nil {
		j.finishParts()
	}
	return err
}

var (
	checkNow   = statement{sql: "SET CONSTRAINTS ALL IMMEDIATE"}
	checkLater = statement{sql: "SET CONSTRAINTS ALL DEFERRED"}
)

// checkDeferred returns errApart if a deferred constraint would refuse the commit. The constraints stay deferred.
func (b *batch) checkDeferred(ctx context.Context, tx transaction) error {
	if !b.defers {
		return nil
	}
	if err := tx.savepoint(ctx); err != nil {
		return err
	}
	_, err := tx.query(ctx, checkNow)
	if undoErr := tx.undo(ctx); undoErr != nil {
		return undoErr
	}
	return apart(err)
}

// runDeferring is runAlone for a database with deferred constraints. A job may break them halfway, as in a swap of unique values. Only
// if it fails as a whole are they checked after each statement, to find the row at fault.
func (b *batch) runDeferring(ctx context.Context, tx transaction, j *job) error {
	err := inSavepoint(ctx, tx, func() error { return b.runJobs(ctx, tx, []*job{j}) })
	if !errors.Is(err, errApart) {
		return err
	}
	j.reset()
	if _, err = tx.query(ctx, checkNow); err == nil {
		err = b.runAlone(ctx, tx, j)
	}
	if err == nil {
		_, err = tx.query(ctx, checkLater)
	}
	return err
}

// inSavepoint calls f in a savepoint, and undoes what it did if it fails.
func inSavepoint(ctx context.Context, tx transaction, f func() error) error {
	if err := tx.savepoint(ctx); err != nil {
		return err
	}
	err := f()
	if err == nil {
		return tx.release(ctx)
	}
	if undoErr := tx.undo(ctx); undoErr != nil && !errors.Is(err, database.ErrFull) { // SQLite has rolled back by itself then
		return fmt.Errorf("%w after %s", undoErr, err.Error())
	}
	return err
}

// impatient reports whether the batch does not wait for the locks of other programs, because all numbered transactions wait for it.
func (b *batch) impatient() bool {
	_, locksRows := b.d.(postgresDialect)
	return locksRows && b.number != nil && b.number.Next != 0 && !b.number.All
}

// shortWait is long enough for the locks that PostgreSQL takes by itself, as when it extends a file.
var shortWait = statement{sql: "SELECT set_config('lock_timeout', '10ms', true)"}

// failBlocked fails the groups with a row that is locked or has another version, or whose table takes no writes. It asks once for
// each table, where attempts would wait once for each group.
func (b *batch) failBlocked(ctx context.Context, tx transaction) error {
	var classes []*do.Class
	parts := map[*do.Class][]*job{}
	for _, g := range b.jobs {
		for _, p := range g.parts {
			c := p.result.Class
			if parts[c] = append(parts[c], p); len(parts[c]) == 1 {
				classes = append(classes, c)
			}
		}
	}
	blocked := map[do.ID]error{}
	for _, c := range classes {
		if err := b.findBlocked(ctx, tx, b.tables.of(c), parts[c], blocked); err != nil {
			return err
		}
	}
	b.jobs = slices.DeleteFunc(b.jobs, func(g *job) bool {
		i := slices.IndexFunc(g.parts, func(p *job) bool { return blocked[p.op.ID] != nil })
		if i >= 0 {
			p := g.parts[i]
			fail(g.op, g.result, blame(g.result, p.op, p.result, blocked[p.op.ID]))
		}
		return i >= 0
	})
	return nil
}

var errRowLocked = fmt.Errorf("%w: another session has locked the row", database.ErrFailed)

// findBlocked notes why writes to one table would fail or wait.
func (b *batch) findBlocked(ctx context.Context, tx transaction, t *table, parts []*job, blocked map[do.ID]error) error {
	ids, byID := make([][16]byte, len(parts)), make(map[do.ID]*job, len(parts))
	for i, p := range parts {
		ids[i], byID[p.op.ID] = p.op.ID, p
	}
	var answers [][]sqlRow
	err := inSavepoint(ctx, tx, func() (err error) {
		answers, err = exchange(ctx, tx, []statement{{sql: "UPDATE " + t.name + " SET otpd_version = 0 WHERE false"}, {
			"SELECT otpd_id, otpd_version, (SELECT 1 FROM " + t.name + " l WHERE l.otpd_id = t.otpd_id FOR NO KEY UPDATE SKIP LOCKED) FROM " +
				t.name + " t WHERE otpd_id = ANY($1::uuid[])", []any{ids},
		}})
		return err
	})
	if _, ok := errors.AsType[*refusedError](err); ok {
		for id := range byID {
			blocked[id] = err
		}
		return nil
	}
	if err != nil {
		return err
	}
	for _, row := range answers[1] {
		id, err := row.id()
		if err != nil {
			return err
		}
		if row[2] == nil {
			blocked[id] = errRowLocked
		} else if b.named[id] == 1 {
			blocked[id] = byID[id].judgeVersion([]sqlRow{row})
		}
	}
	return nil
}
