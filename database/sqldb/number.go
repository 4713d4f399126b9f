package sqldb

import (
	"context"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/wire"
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
		if b.prunes = rand.N(pruneEvery) == 0; b.prunes { // without the lower bound it would visit all deleted rows that a backup keeps alive
			statements = append(statements, statement{"DELETE FROM otpd_transaction WHERE previous >= $1 AND previous < $2", []any{b.pruned, expect}})
		}
	}
	if rows := len(b.named); rows > wire.ChunkRows {
		statements = append(statements, chunkLimits(ctx, rows))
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

// chunkLimits sets the time limits of a large batch. Its deadline is for all chunks, and a statement has only one. The server also
// has to wait longer while the batch is compiled.
func chunkLimits(ctx context.Context, rows int) statement {
	chunks, each := time.Duration(1+rows/wire.ChunkRows), time.Duration(0)
	if deadline, ok := ctx.Deadline(); ok {
		each = max(time.Until(deadline)/chunks/2, time.Millisecond)
	}
	ms := func(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }
	return statement{
		"SELECT set_config('statement_timeout', $1, true), set_config('idle_in_transaction_session_timeout', $2, true)",
		[]any{ms(each), ms(idleLimit + chunks*idleLimit/25)},
	}
}
