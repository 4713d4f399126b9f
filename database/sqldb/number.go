package sqldb

import (
	"context"
	"math/rand/v2"
	"slices"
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

// opening is a transaction whose first exchange takes further statements along, which saves their round trips.
type opening struct {
	transaction
	before, after []statement
	judge         func(answers [][]sqlRow) error // of before; nil: there is nothing to take along
}

// exchange implements exchanger.
func (o *opening) exchange(ctx context.Context, statements []statement) ([][]sqlRow, error) {
	judge := o.judge
	if o.judge = nil; judge == nil {
		return exchange(ctx, o.transaction, statements)
	}
	answers, err := exchange(ctx, o.transaction, slices.Concat(o.before, statements, o.after))
	if err != nil {
		return nil, err
	}
	return answers[len(o.before):][:len(statements)], judge(answers)
}

// checkNumber returns the opening that compares the database's number with the expected one, and stores the next. The primary key lets
// only one transaction follow a number: a second one waits for the end of the first.
func (b *batch) checkNumber(ctx context.Context, tx transaction) *opening {
	if _, ok := b.d.(postgresDialect); !ok || b.number == nil {
		return &opening{transaction: tx}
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
	return &opening{transaction: tx, before: statements, judge: func(answers [][]sqlRow) (err error) {
		if next != 0 && len(answers[0]) == 0 { // another transaction was first
			answers, err = exchange(ctx, tx, []statement{{last, []any{int64(-1)}}})
		} else if next != 0 {
			answers = answers[1:]
		}
		if err != nil {
			return err
		}
		if found, _ := asInt(answers[0][0][0]); found != expect {
			return &database.NumberError{Found: uint64(found)}
		}
		return nil
	}}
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
