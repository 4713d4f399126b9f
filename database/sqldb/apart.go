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
	if err := b.openBook(ctx, tx, true); err != nil {
		return err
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

// impatient reports whether the batch does not wait for the locks of other programs, because other requests would wait with it.
func (b *batch) impatient() bool {
	_, locksRows := b.d.(postgresDialect)
	return locksRows && b.number != nil && !b.number.All
}

// shortWait is long enough for the locks that PostgreSQL takes by itself, as when it extends a file.
var shortWait = statement{sql: "SELECT set_config('lock_timeout', '10ms', true)"}

// failBlocked fails the jobs that would wait for a lock, and the groups with a row that has another version or whose table takes no
// writes. It asks once for each table, where attempts would wait once for each job.
func (b *batch) failBlocked(ctx context.Context, tx transaction) error {
	type use struct {
		class  *do.Class
		writes bool
	}
	var uses []use
	users := map[use][]*job{}
	for _, j := range b.jobs {
		for _, p := range j.onTables() {
			u := use{p.result.Class, isWrite(p.op)}
			if users[u] = append(users[u], p); len(users[u]) == 1 {
				uses = append(uses, u)
			}
		}
	}
	blocked := map[*job]error{}
	for _, u := range uses {
		find := b.findUnreadable
		if u.writes {
			find = b.findBlocked
		}
		if err := find(ctx, tx, b.tables.of(u.class), users[u], blocked); err != nil {
			return err
		}
	}
	b.jobs = slices.DeleteFunc(b.jobs, func(j *job) bool {
		for _, p := range j.onTables() {
			err := blocked[p]
			if err == nil || !p.grouped && !errors.Is(err, database.ErrLocked) {
				continue
			}
			if p != j {
				err = blame(j.result, p.op, p.result, err)
			}
			fail(j.op, j.result, err)
			return true
		}
		return false
	})
	return nil
}

// onTables returns the job or its parts, whichever are about the table of a class.
func (j *job) onTables() []*job {
	switch {
	case j.parts != nil:
		return j.parts
	case j.several != nil:
		return j.several.parts
	case j.result.Class == nil, j.script != nil && !isSearch(j.op):
		return nil
	}
	return []*job{j}
}

// findUnreadable notes why reads of one table would fail or wait.
func (b *batch) findUnreadable(ctx context.Context, tx transaction, t *table, reads []*job, blocked map[*job]error) error {
	err := inSavepoint(ctx, tx, func() error { return execute(ctx, tx, statement{sql: "SELECT FROM " + t.name + " WHERE false"}) })
	return blockAll(ctx, tx, t, reads, err, blocked)
}

// blockAll notes a table's refusal of a statement for jobs, and returns any other error.
func blockAll(ctx context.Context, tx transaction, t *table, jobs []*job, err error, blocked map[*job]error) error {
	if _, ok := errors.AsType[*refusedError](err); !ok {
		return err
	}
	if errors.Is(err, database.ErrLocked) {
		err = fmt.Errorf("%w %s%s", database.ErrLocked, t.name, lockHolder(ctx, tx, t))
	}
	for _, j := range jobs {
		blocked[j] = err
	}
	return nil
}

// lockHolder describes a session whose lock stops writes to a table, or returns "". One that still waits for its lock does that, too.
func lockHolder(ctx context.Context, tx transaction, t *table) (text string) {
	const holder = `SELECT format(' (pid %s %s %s)', pid, CASE WHEN granted THEN 'holds' ELSE 'waits for' END, mode) FROM pg_locks
		WHERE relation = to_regclass($1) AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND pid IS NOT NULL
		AND mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock') ORDER BY granted DESC LIMIT 1`
	_ = inSavepoint(ctx, tx, func() error { // if the connection is lost, the next statement says so
		rows, err := tx.query(ctx, statement{holder, []any{t.name}})
		if len(rows) > 0 {
			text, _ = rows[0][0].(string)
		}
		return err
	})
	return text
}

// rowLockedError is a database.ErrLocked about one row of a table.
type rowLockedError struct{ table string }

func (e rowLockedError) Error() string {
	return database.ErrFailed.Error() + ": another session has locked the row in " + e.table
}

func (rowLockedError) Unwrap() error { return database.ErrLocked }

// findBlocked notes why writes to one table would fail or wait.
func (b *batch) findBlocked(ctx context.Context, tx transaction, t *table, parts []*job, blocked map[*job]error) error {
	ids, byID := make([][16]byte, len(parts)), make(map[do.ID][]*job, len(parts))
	for i, p := range parts {
		ids[i], byID[p.op.ID] = p.op.ID, append(byID[p.op.ID], p)
	}
	var answers [][]sqlRow
	err := inSavepoint(ctx, tx, func() (err error) {
		answers, err = exchange(ctx, tx, []statement{{sql: "UPDATE " + t.name + " SET otpd_version = 0 WHERE false"}, {
			"SELECT otpd_id, otpd_version, (SELECT 1 FROM " + t.name + " l WHERE l.otpd_id = t.otpd_id FOR NO KEY UPDATE SKIP LOCKED) FROM " +
				t.name + " t WHERE otpd_id = ANY($1::uuid[])", []any{ids},
		}})
		return err
	})
	if err != nil {
		return blockAll(ctx, tx, t, parts, err, blocked)
	}
	for _, row := range answers[1] {
		id, err := row.id()
		if err != nil {
			return err
		}
		for _, p := range byID[id] {
			if row[2] == nil {
				blocked[p] = rowLockedError{t.name}
			} else if p.grouped && b.named[id] == 1 {
				blocked[p] = p.judgeVersion([]sqlRow{row})
			}
		}
	}
	return nil
}
