package sqldb

import (
	"context"
	"math/rand/v2"

	"github.com/otpd/otpd/database"
)

// otpd_transaction has the numbers of the last writing transactions, each with that of its predecessor: see database.OpNumber.
// Rows are appended, because a single row that every transaction updates gets slow while a backup keeps its old versions alive.

var _ database.Numberer = (*Backend)(nil)

// CanGoBack implements database.Numberer. An open SQLite file has no replica that could take its place.
func (b *Backend) CanGoBack() bool { return b.isPostgres() }

// pruneEvery is after how many transactions, on average, the old numbers are deleted.
const pruneEvery = 256

// checkNumber compares the database's number with the expected one, and stores the next. The primary key lets only one
// transaction follow a number: a second one waits for the end of the first.
func (b *batch) checkNumber(ctx context.Context, tx transaction) error {
	if _, ok := b.d.(postgresDialect); !ok || b.number == nil {
		return nil
	}
	expect, next := int64(b.number.Expect), int64(b.number.Next)
	const last = "SELECT COALESCE((SELECT number FROM otpd_transaction WHERE previous <> $1 ORDER BY previous DESC LIMIT 1), 0)"
	statements := []statement{{last, []any{int64(-1)}}}
	if next != 0 {
		statements = []statement{
			{"INSERT INTO otpd_transaction VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING 1", []any{expect, next}},
			{last, []any{expect}},
		}
		if rand.N(pruneEvery) == 0 {
			statements = append(statements, statement{"DELETE FROM otpd_transaction WHERE previous < $1", []any{expect}})
		}
	}
	answers, err := exchange(ctx, tx, statements)
	if err == nil && next != 0 {
		if len(answers[0]) == 0 { // another transaction was first
			answers, err = exchange(ctx, tx, []statement{{last, []any{int64(-1)}}})
		} else {
			answers = answers[1:]
		}
	}
	if err != nil {
		return ownTables(err)
	}
	if found, _ := asInt(answers[0][0][0]); found != expect {
		return &database.NumberError{Found: uint64(found)}
	}
	return nil
}
