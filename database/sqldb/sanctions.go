package sqldb

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/otpd/otpd/internal/stored/sanctions"
)

// Sanctions reads or changes mutes and the former logins of accounts. A request that changes nothing takes no lock, and
// creates no table.
func (b *Backend) Sanctions(ctx context.Context, r sanctions.Request) (sanctions.Answer, error) {
	var answer sanctions.Answer
	changes, err := read(ctx, b, "read sanctions", func(tx transaction) (changes sanctions.Rows, err error) {
		there, err := b.hasRestrictions(ctx, tx)
		if err != nil {
			return nil, err
		}

		var table sanctions.Table = sanctions.Rows{}
		if there {
			table = sanctionTable{ctx, b, tx}
		}
		answer, changes, err = sanctions.Run(table, r, "")
		return changes, err
	})
	if err != nil || len(changes) == 0 {
		return answer, err
	}

	if err := b.MakeRestrictionTable(ctx); err != nil {
		return sanctions.Answer{}, err
	}
	err = b.engine.transact(ctx, writing, func(tx transaction) (err error) {
		answer, err = sanctionTable{ctx, b, tx}.change(r)
		return err
	})
	if err != nil {
		return sanctions.Answer{}, fmt.Errorf("database: store sanctions: %w", ownTables(err))
	}
	return answer, nil
}

// sanctionTable is the table of restrictions during one transaction.
type sanctionTable struct {
	ctx context.Context
	b   *Backend
	tx  transaction
}

// change runs a request while it holds the lock of the table's version.
func (t sanctionTable) change(r sanctions.Request) (sanctions.Answer, error) {
	if err := t.b.restrictIn(t.ctx, t.tx); err != nil {
		return sanctions.Answer{}, err
	}

	answer, changes, err := sanctions.Run(t, r, rand.Text())
	if err != nil {
		return answer, err
	}

	var writes []statement
	if answer.Muted != nil {
		writes = append(writes, t.b.removeEndedMutes(r.Now))
	}
	for id, row := range changes {
		writes = append(writes, t.b.putRestriction(id, (*Terms)(row)))
	}
	return answer, t.b.restrictIn(t.ctx, t.tx, writes...)
}

func (t sanctionTable) Get(id string) (*sanctions.Terms, error) {
	q := builder{d: t.b.d}
	q.text("SELECT ends, reason FROM %s WHERE id = %s", restrictionName, q.param(id))
	rows, err := t.tx.query(t.ctx, q.statement())
	if err != nil || len(rows) == 0 {
		return nil, err
	}

	terms := &sanctions.Terms{Reason: fmt.Sprint(rows[0][1])}
	if until, ok := asTime(rows[0][0]); ok {
		terms.Until = until.UTC()
	}
	return terms, nil
}

func (t sanctionTable) IDs(prefix, after string, limit int) (ids []string, err error) {
	q := builder{d: t.b.d}
	q.text("SELECT id FROM %s WHERE id LIKE %s AND id > %s ORDER BY id LIMIT %d",
		restrictionName, q.param(prefix+"%"), q.param(after), limit)

	rows, err := t.tx.query(t.ctx, q.statement())
	for _, row := range rows {
		ids = append(ids, fmt.Sprint(row[0]))
	}
	return ids, err
}
