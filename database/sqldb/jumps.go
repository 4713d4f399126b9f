package sqldb

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
)

const jumpName = "otpd_jump"

// jumpTable is made at the first alarm of a sum. A jump has one row without an object, and one for each gainer, so that
// a player can be erased from it.
var jumpTable = []string{
	"CREATE TABLE " + jumpName + " (id text PRIMARY KEY NOT NULL, name text NOT NULL, time {time} NOT NULL, " +
		"object {id}, account {id}, data text NOT NULL, author text NOT NULL)",
	"CREATE INDEX otpd_jump_time ON otpd_jump (name, time)",
}

// Gainer, for otpd's own packages, is an object that had a part in the jump of a sum.
type Gainer struct {
	Object  do.ID
	Account do.ID  // of the author
	Data    string // JSON
	Author  string // JSON; empty once the account is erased
}

// MakeJumpTable, for otpd's own packages, creates the table for the jumps of sums, unless it exists.
func (b *Backend) MakeJumpTable(ctx context.Context) error {
	exists, err := b.hasOwnTable(ctx, jumpName)
	if err != nil || exists {
		return err
	}

	return during("create the table "+jumpName, b.change(ctx, func(tx transaction) error {
		if err := b.lockSchema(ctx, tx); err != nil {
			return err
		}

		have, err := b.readCatalog(ctx, tx)
		if err != nil || have.columns[jumpName] != nil { // another process may have been faster
			return err
		}
		return b.define(ctx, tx, jumpTable)
	}))
}

// AddJump, for otpd's own packages, stores the jump of a sum. data is JSON.
func (b *Backend) AddJump(ctx context.Context, sum string, at time.Time, data string, gainers []Gainer) error {
	if err := b.MakeJumpTable(ctx); err != nil {
		return err
	}

	var statements []statement
	for i, g := range slices.Concat([]Gainer{{Data: data}}, gainers) {
		q := builder{d: b.d}
		q.text("INSERT INTO otpd_jump (id, name, time, object, account, data, author) VALUES (")
		q.list([]any{
			fmt.Sprintf("%s %d %03d", sum, at.UnixNano(), i), sum, b.timeParam(at),
			unlessNull(b.d.id(g.Object), i > 0), unlessNull(b.d.id(g.Account), !g.Account.IsZero()), g.Data, g.Author,
		})
		q.text(")")
		statements = append(statements, q.statement())
	}
	return b.changeJumps(ctx, statements...)
}

func (b *Backend) timeParam(t time.Time) any {
	return b.d.scalarParam(t.UTC().Truncate(time.Microsecond))
}

// Jumps, for otpd's own packages, returns the data of a sum's last jumps up to a time, the newest first.
func (b *Backend) Jumps(ctx context.Context, sum string, until time.Time, limit int) (all []string, _ error) {
	exists, err := b.hasOwnTable(ctx, jumpName)
	if err != nil || !exists {
		return nil, err
	}

	q := builder{d: b.d}
	q.text("SELECT data FROM otpd_jump WHERE name = %s AND time <= %s", q.param(sum), q.param(b.timeParam(until)))
	q.text(" AND object IS NULL ORDER BY time DESC LIMIT %d", limit)

	rows, err := b.readRows(ctx, "read jumps", q.sql.String(), q.args...)
	for _, row := range rows {
		all = append(all, fmt.Sprint(row[0]))
	}
	return all, err
}

// Gainers, for otpd's own packages, returns the gainers of a jump, in the order in which they were given.
func (b *Backend) Gainers(ctx context.Context, sum string, at time.Time) (all []Gainer, _ error) {
	q := builder{d: b.d}
	q.text("SELECT object, account, data, author FROM otpd_jump WHERE name = %s", q.param(sum))
	q.text(" AND time = %s AND object IS NOT NULL ORDER BY id", q.param(b.timeParam(at)))

	rows, err := b.readRows(ctx, "read a jump", q.sql.String(), q.args...)
	for _, row := range rows {
		all = append(all, Gainer{idOrZero(row[0]), idOrZero(row[1]), fmt.Sprint(row[2]), fmt.Sprint(row[3])})
	}
	return all, err
}

func (b *Backend) expireJumps(ctx context.Context, before time.Time) error {
	q := builder{d: b.d}
	q.text("DELETE FROM otpd_jump WHERE time < %s", q.param(b.timeParam(before)))
	return b.changeJumps(ctx, q.statement())
}

func (b *Backend) eraseGainers(ctx context.Context, account do.ID, objects []do.ID) error {
	owned, caused := builder{d: b.d}, builder{d: b.d}
	owned.text("DELETE FROM otpd_jump WHERE object %s", owned.among(objects))
	caused.text("UPDATE otpd_jump SET account = NULL, author = '' WHERE account = %s", caused.param(b.d.id(account)))
	return b.changeJumps(ctx, owned.statement(), caused.statement())
}

// changeJumps runs statements in one transaction, if the table exists.
func (b *Backend) changeJumps(ctx context.Context, statements ...statement) error {
	exists, err := b.hasOwnTable(ctx, jumpName)
	if err != nil || !exists {
		return err
	}

	return during("change "+jumpName, b.engine.transact(ctx, writing, func(tx transaction) error {
		_, err := exchange(ctx, tx, statements)
		return err
	}))
}
