package sqldb

import (
	"context"
	"fmt"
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

// A promoted replica or a restored copy may lack the last claims, and its record of who is alive is out of date. So the database
// remembers which server it was last used on. When that changes, new epochs and terms skip those that may have been lost, and
// nothing is claimed until the living daemons have had time to restore their rows.

// ErrFailover says that nothing can be claimed yet, because PostgreSQL was restarted or replaced a moment ago. It is a
// database.ErrUnavailable.
var ErrFailover = fmt.Errorf("%w: waiting for running daemons to report after its restart or failover", database.ErrUnavailable)

// lease is how long nothing is claimed after a failover.
const lease = 3 * time.Second

// thisServer is an expression that differs on a replica, after a restart, and in any copy of the database or its tables. It needs no
// privileges, unlike the timeline on some hosted servers.
const thisServer = `concat_ws(' ', (extract(epoch FROM pg_postmaster_start_time()) * 1000)::bigint,
	(SELECT oid FROM pg_database WHERE datname = current_database()), 'otpd_cluster'::regclass::oid)`

// clusterTable has the number of shards, the server and since when it is that one, and the floor below new epochs and terms.
const (
	clusterTable = `CREATE TABLE otpd_cluster (one integer PRIMARY KEY CHECK (one = 1), shards integer NOT NULL, server text NOT NULL,
		since timestamp with time zone NOT NULL, floor bigint NOT NULL)`
	clusterRow = `INSERT INTO otpd_cluster VALUES (1, 1, ` + thisServer + `, statement_timestamp() - interval '1 minute', 0)`
)

// noticeFailover raises the floor by more claims than a replica can lack, and by one for each second on the previous server. The latter
// keeps apart two replicas that are promoted from the same state, one after the other.
const noticeFailover = `UPDATE otpd_cluster SET server = ` + thisServer + `, since = statement_timestamp(),
		floor = greatest(floor, (SELECT max(epoch) FROM otpd_partition), (SELECT max(term) FROM otpd_daemon)) + 1000
			+ greatest(0, extract(epoch FROM statement_timestamp() - since))::bigint
	WHERE server <> ` + thisServer

// settledFloor reads the floor, or no row if the server has changed within wait.
func settledFloor(wait time.Duration) statement {
	return statement{sql: fmt.Sprintf("SELECT floor FROM otpd_cluster WHERE since < statement_timestamp() - interval '%d ms'", wait.Milliseconds())}
}

// decide runs a transaction that claims something, or returns ErrFailover if the server has changed within wait.
func (b *Backend) decide(ctx context.Context, wait time.Duration, f func(tx transaction, floor uint32) error) error {
	settled := false
	err := b.change(ctx, func(tx transaction) error {
		answers, err := exchange(ctx, tx, []statement{{sql: noticeFailover}, settledFloor(wait)})
		if settled = err == nil && len(answers[1]) > 0; !settled {
			return err // what was noticed has to be committed
		}
		floor, _ := asInt(answers[1][0][0])
		return f(tx, uint32(floor))
	})
	if err == nil && !settled {
		return ErrFailover
	}
	return err
}
