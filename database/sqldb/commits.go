package sqldb

import (
	"context"
	"sync"

	"github.com/otpd/otpd/database"
)

// On PostgreSQL, the database role numbers its commits: see database.OpNumber. SQLite cannot go back while it is open,
// so the role leaves that to the backend, which keeps the last number in the only row of otpd_transaction.

const lastCommitText = "COALESCE((SELECT number FROM otpd_transaction ORDER BY previous DESC LIMIT 1), 0)"

// commits follows the commits of Do.
type commits struct {
	tell func(Position) // set by FollowCommits; nil: nothing is followed

	mu   sync.Mutex
	last Position // Guarded by mu.
}

// FollowCommits, for otpd's own packages, has Do list its runs in the database, and call tell after each commit, before
// it returns. The calls may overlap, and come out of order. Call FollowCommits before the backend is used.
func (b *Backend) FollowCommits(tell func(Position)) { b.commits.tell = tell }

func (c *commits) position() Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// committed takes the result of numberCommit, once its transaction has committed.
func (c *commits) committed(p Position) {
	if p.Commit == 0 {
		return
	}

	c.mu.Lock()
	c.last = p
	c.mu.Unlock()
	c.tell(p)
}

// numberCommit returns the position of a writing transaction, which is zero if it gets none. number may be nil.
func (b *Backend) numberCommit(ctx context.Context, tx transaction, number *database.Op) (p Position, err error) {
	last := b.commits.position()
	var previous int64

	switch {
	case b.commits.tell == nil:
		return Position{}, nil
	case !b.isPostgres():
		previous, p.Commit, err = b.raiseNumber(ctx, tx, last.Commit)
	case number == nil || number.Next == 0:
		return Position{}, nil
	default:
		previous, p.Commit = int64(number.Expect), int64(number.Next)
	}
	if err != nil {
		return Position{}, ownTables(err)
	}

	p.Run = last.Run
	switch {
	case last.Run == 0 || previous > last.Commit: // another process has written the previous commit
		p.Run = p.Commit
	case previous == last.Commit:
		return p, nil
	}

	// A database that has gone back may have lost the beginning of a run that goes on.
	return p, ownTables(b.listRun(ctx, tx, commitRun{First: p.Run, Follows: previous}))
}

// raiseNumber gives an SQLite database its next number. expect is the number that it probably has.
func (b *Backend) raiseNumber(ctx context.Context, tx transaction, expect int64) (previous, next int64, err error) {
	now := b.now().UnixNano()
	next = max(expect+1, now)
	const raise = "UPDATE otpd_transaction SET number = ? WHERE previous = 0 AND number = ? RETURNING 1"
	rows, err := tx.query(ctx, statement{raise, []any{next, expect}})
	if err != nil || len(rows) > 0 {
		return expect, next, err
	}

	previous, err = countOf(ctx, tx, "SELECT "+lastCommitText)
	if err != nil {
		return 0, 0, err
	}
	next = max(previous+1, next)
	const replace = "INSERT OR REPLACE INTO otpd_transaction VALUES (0, ?)"
	return previous, next, execute(ctx, tx, statement{replace, []any{next}})
}

// listRun adds a run to the runList, unless that has it.
func (b *Backend) listRun(ctx context.Context, tx transaction, r commitRun) error {
	p, err := b.readLineage(ctx, tx)
	if err != nil || p.list.index(r.First) >= 0 {
		return err
	}

	p.list.add(r)
	return b.writeRunList(ctx, tx, p.list)
}
