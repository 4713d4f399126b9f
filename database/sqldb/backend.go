package sqldb

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// engine is a connection to PostgreSQL or SQLite.
type engine interface {
	// transact runs f in a transaction and commits, or rolls back if f fails. If the database gives up on the transaction because
	// of others, f is called again in a new one, a few times. Errors wrap those of package database, or are returned by f.
	transact(ctx context.Context, mode mode, f func(tx transaction) error) error
	close() error
}

// mode says what a transaction is for.
type mode uint8

const (
	reading mode = iota
	writing
	changing // changes of the tables or of epochs, without a time limit
)

// errApart says that the jobs have to run one by one, so that the one that fails can be undone alone.
var errApart = errors.New("sqldb: jobs must run apart")

// Backend is a database.Backend on an SQL database.
type Backend struct {
	d      dialect
	engine engine
	tables tables
	clock  func() time.Time // see UseClock

	levels       levels
	level        atomic.Uint64 // the last result of FollowLevel; 0 before the first
	schemasRaise bool          // see LetSchemasRaiseLevel

	lost atomic.Pointer[time.Time] // see NoteLoss

	hasAdminTables atomic.Bool
	serves         atomic.Bool // a world has begun on it: see Cluster
	mayReadAsides  atomic.Bool
	hasAsides      atomic.Bool  // see asiderows.go
	pruned         atomic.Int64 // this backend has deleted the rows of otpd_transaction below this number
	depart         func()       // ends Attend; nil without it

	commits commits

	trial atomic.Pointer[trial] // nil unless a daemon is starting: see OpenOnTrial
}

var _ database.Backend = (*Backend)(nil)

// Open opens the database at an address:
//
//	postgres://user:password@host:port/name?sslmode=...   PostgreSQL, everything that pgx knows
//	sqlite:path/to/file                                   SQLite; the file and its folder are made if need be
//
// and makes the tables of otpd if they do not exist. It converts those of an older release, which then refuses the database, unless
// that has a running cluster (ErrOlderDaemons). The caller calls Close at the end.
func Open(ctx context.Context, address string) (*Backend, error) { return openFor(ctx, address, kept) }

func openFor(ctx context.Context, address string, of use) (*Backend, error) {
	scheme, rest, ok := strings.Cut(address, ":")
	switch {
	case ok && (scheme == "postgres" || scheme == "postgresql"):
		return openPostgres(ctx, address, of)
	case ok && scheme == "sqlite":
		return openSQLite(ctx, strings.TrimPrefix(rest, "//"), of)
	}
	return nil, fmt.Errorf("database: open: %w: want postgres://... or sqlite:PATH", database.ErrAddress)
}

// newBackend checks the format of the database, and makes the tables in a new one.
func newBackend(ctx context.Context, d dialect, e engine, of use) (*Backend, error) {
	b := &Backend{d: d, engine: e, tables: tables{d: d}, levels: ownLevels()}
	if of == bare {
		return b, nil
	}
	if of == examined {
		b.engine = undoing{e}
	}
	if err := b.checkFormat(ctx, of == asIs); err != nil {
		return nil, errors.Join(fmt.Errorf("database: open: %w", err), e.close())
	}
	return b, nil
}

// Close implements database.Backend.
func (b *Backend) Close() error {
	if b.depart != nil {
		b.depart()
	}
	return during("close", b.engine.close())
}

// Probe implements database.Backend.
func (b *Backend) Probe(ctx context.Context) error {
	err := b.engine.transact(ctx, writing, running(ctx, statement{sql: "UPDATE otpd_meta SET format = format"}))
	return during("probe", b.standby(ctx, ownTables(err)))
}

// during says in an error what was being done. It returns nil for nil.
func during(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("database: %s: %w", what, err)
}

// execute runs statements one by one, and drops their rows.
func execute(ctx context.Context, tx transaction, statements ...statement) error {
	for _, s := range statements {
		if _, err := tx.query(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// running returns the body of a transaction that has one statement.
func running(ctx context.Context, s statement) func(transaction) error {
	return func(tx transaction) error { return execute(ctx, tx, s) }
}

// ownTables interprets an error about one of otpd's own tables. No value in these can be too large, and nothing works without
// them.
func ownTables(err error) error {
	switch {
	case errors.Is(err, errLimit):
		return fmt.Errorf("%w: %w", database.ErrReadOnly, withoutValue(err))
	case errors.Is(err, database.ErrFailed):
		return fmt.Errorf("%w: %w", database.ErrUnavailable, err)
	}
	return err
}

// withoutValue returns the server's part of an error.
func withoutValue(err error) error {
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		return pg
	}
	return err
}

// read runs a transaction that only reads. what is for its error.
func read[T any](ctx context.Context, b *Backend, what string, f func(tx transaction) (T, error)) (result T, err error) {
	err = b.engine.transact(ctx, reading, func(tx transaction) error {
		result, err = f(tx)
		return err
	})
	if err != nil {
		return *new(T), fmt.Errorf("database: %s: %w", what, err)
	}
	return result, nil
}

// readRows is read for one statement.
func (b *Backend) readRows(ctx context.Context, what, text string, args ...any) ([]sqlRow, error) {
	return read(ctx, b, what, func(tx transaction) ([]sqlRow, error) { return tx.query(ctx, statement{text, args}) })
}

// change runs a transaction that changes the tables or the epochs.
func (b *Backend) change(ctx context.Context, f func(tx transaction) error) error {
	err := b.engine.transact(ctx, changing, f)
	if stopped := b.stopped(ctx, err); stopped != nil {
		return stopped
	}
	return b.standby(ctx, err)
}

var errStandby = errors.New("this server is a standby: use the address of the primary")

// standby adds to an error that the server only repeats what another one does, if that is so.
func (b *Backend) standby(ctx context.Context, refused error) error {
	if !b.isPostgres() || !errors.Is(refused, database.ErrReadOnly) {
		return refused
	}
	if rows, _ := b.readRows(ctx, "standby", "SELECT 1 WHERE pg_is_in_recovery()"); len(rows) == 0 {
		return refused
	}
	return fmt.Errorf("%w: %w", errStandby, refused)
}

// stopped returns why the server takes no writes at all, if err may say that although it looks like an error about a value.
func (b *Backend) stopped(ctx context.Context, err error) error {
	if !errors.Is(err, errLimit) {
		return nil
	}
	if why := b.Probe(ctx); errors.Is(why, database.ErrReadOnly) {
		return why
	}
	return nil
}

// Do implements database.Backend. Sets share statements, transactions share exchanges, and PostgreSQL gets all other operations up to the next
// condition at once. If one of them fails, they are run again in a new transaction, apart. The same happens if the transaction was given up too
// often because of others: then only the operations that still fail are affected.
func (b *Backend) Do(ctx context.Context, s *do.Schema, ops []database.Op) ([]database.Result, error) {
	if len(ops) == 0 {
		return nil, nil
	}
	work := &batch{d: b.d, tables: &b.tables, schema: s, pruned: b.pruned.Load(), now: b.now()}
	work.lost = b.hasJustLost()
	work.asides = b.hasAsides.Load()
	defer work.release()
	var err error
	if work.ops, work.number, err = database.CutNumber(ops); err != nil {
		return nil, err
	}
	mode := reading
	if !readsOnly(work.ops) || work.number != nil && work.number.Next != 0 {
		mode = writing
	}
	committing := false
	var position Position
	attempt := func(run func(context.Context, transaction) error) error {
		return b.engine.transact(ctx, mode, func(tx transaction) error {
			err := work.run(ctx, tx, run)
			if err == nil && mode == writing {
				position, err = b.numberCommit(ctx, tx, work.number)
			}
			committing = err == nil
			return err
		})
	}
	err = attempt(work.runTogether)
	if committing && b.isPostgres() { // a deferred constraint refuses the commit, and names no row
		err = apart(err)
	}
	for !work.last && work.results != nil && (errors.Is(err, errApart) || errors.Is(err, errAgain)) {
		work.last = errors.Is(err, errAgain)
		err = attempt(work.runApart)
	}
	if err == nil {
		b.commits.committed(position)
	}
	if i := slices.IndexFunc(work.results, func(r database.Result) bool { return errors.Is(r.Err, errLimit) }); err == nil && i >= 0 {
		err = b.stopped(ctx, work.results[i].Err)
	}
	if err == nil {
		if work.prunes {
			b.pruned.Store(int64(work.number.Expect))
		}
		return work.results[:len(ops)], nil
	}
	if err = fmt.Errorf("database: do %d operations: %w", len(work.ops), err); committing && work.number != nil {
		return work.results[:len(ops)], err
	}
	return nil, err
}

// run is one attempt.
func (b *batch) run(ctx context.Context, tx transaction, run func(context.Context, transaction) error) error {
	if err := b.prepare(ctx, tx); err != nil {
		return err
	}
	err := run(ctx, tx)
	for i := 0; err == nil && b.number != nil && i < len(b.results); i++ {
		if failed := b.results[i].Err; b.number.All || b.number.Patient && errors.Is(failed, database.ErrLocked) {
			err = failed
		}
	}
	if err != nil {
		return err
	}
	return b.closeBook(ctx, tx)
}

// runTogether runs the batch with as few exchanges with the server as possible.
func (b *batch) runTogether(ctx context.Context, tx transaction) error {
	if err := b.openBook(ctx, tx, false); err != nil {
		return err
	}
	return b.runJobs(ctx, tx, b.jobs)
}

// runJobs runs jobs without savepoints. After errApart the caller has to undo all of them.
func (b *batch) runJobs(ctx context.Context, tx transaction, jobs []*job) error {
	rest, err := b.runBulk(ctx, tx, spread(jobs))
	if err != nil {
		return err
	}
	for _, j := range rest {
		if err := j.complete(b.d); err != nil {
			return err
		}
	}
	for len(rest) > 0 {
		n := 0
		for n < min(len(rest), wire.ChunkRows) && !rest[n].alone() {
			n++
		}
		switch {
		case n > 0:
			err = sendTogether(ctx, tx, rest[:n])
		case rest[0].several != nil:
			n, err = runTransactions(ctx, tx, rest)
		default:
			n, err = 1, rest[0].runGuarded(ctx, tx)
		}
		for _, j := range rest[:n] {
			if err == nil {
				err = j.explainMiss(ctx, tx)
			}
		}
		if err != nil {
			return err
		}
		rest = rest[n:]
	}
	for _, j := range jobs {
		if j.parts != nil {
			j.finishParts()
		}
	}
	return b.checkDeferred(ctx, tx)
}

// sendTogether runs jobs in one exchange with the server. If one fails, it returns errApart, and the transaction has to be rolled back.
func sendTogether(ctx context.Context, tx transaction, jobs []*job) error {
	var statements []statement
	for _, j := range jobs {
		statements = append(statements, j.statements...)
	}
	answers, err := exchange(ctx, tx, statements)
	if err != nil {
		return apart(err)
	}
	for _, j := range jobs {
		err := j.finish(answers[:len(j.statements)])
		answers = answers[len(j.statements):]
		if j.grouped && (err != nil || j.missed) {
			return errApart
		}
		if err := ignoreOutcome(j, err); err != nil {
			return err
		}
	}
	return nil
}

// explainMiss runs the guarded form of a job that did not find its row in the expected state.
func (j *job) explainMiss(ctx context.Context, tx transaction) error {
	if !j.missed {
		return nil
	}
	j.missed = false
	return j.guarded.runGuarded(ctx, tx)
}

// runGuarded runs a job with a condition without a savepoint. A condition that does not hold is no error for the database.
func (j *job) runGuarded(ctx context.Context, tx transaction) error {
	err := j.run(ctx, tx)
	if _, ok := errors.AsType[*refusedError](err); ok || j.grouped && err != nil {
		return errApart
	}
	return ignoreOutcome(j, err)
}

// refusedError marks the refusal of a single statement.
type refusedError struct{ err error }

func (e *refusedError) Error() string { return e.err.Error() }
func (e *refusedError) Unwrap() error { return e.err }

const (
	// maxAttempts is how often a transaction is tried if the database gives up on it.
	maxAttempts = 8
	// firstPause is the pause before the second attempt. It doubles each time, up to maxPause.
	firstPause = 2 * time.Millisecond
	maxPause   = 128 * time.Millisecond
)

// errAgain is wrapped by errors after which the same transaction may succeed: deadlock, serialization failure, lock timeout.
var errAgain = errors.New("transaction was given up because of others")

// attempts calls f until it does not fail with errAgain, at most maxAttempts times.
func attempts(ctx context.Context, f func() error) error {
	return attemptsWhile(ctx, func(n int) bool { return n < maxAttempts }, f)
}

// attemptsWhile calls f until it does not fail with errAgain, or until more returns false for the number of calls.
func attemptsWhile(ctx context.Context, more func(n int) bool, f func() error) error {
	pauses := backoff.Doubling{First: firstPause, Max: maxPause}
	for n := 1; ; n++ {
		err := f()
		if !errors.Is(err, errAgain) {
			return err
		}
		if !more(n) {
			return fmt.Errorf("%w: after %d attempts: %w", database.ErrUnavailable, n, err)
		}
		if !sleep.For(ctx, pauses.After(n)) {
			return fmt.Errorf("%w: %w: %w", database.ErrUnavailable, ctx.Err(), err)
		}
	}
}

// use is what a database is opened for.
type use uint8

const (
	kept     use = iota
	asIs         // an older format is not converted
	bare         // no table is read, made or converted
	examined     // all transactions are undone
)

// OpenAsIs is Open for tools. It leaves the format of an older release as it is, so that daemons of that release can
// still start. Before Convert, it serves to read the cluster record, the schema and plans, and to change the schema.
func OpenAsIs(ctx context.Context, address string) (*Backend, error) {
	return openFor(ctx, address, asIs)
}

// Examine opens a database like Open, to find out whether that and later calls would be refused. All changes are undone. ready
// reports whether the database has tables, which may be those of an older release; otherwise it can only be closed.
func Examine(ctx context.Context, address string) (b *Backend, ready bool, err error) {
	b, err = openFor(ctx, address, examined)
	if err != nil {
		return nil, false, err
	}
	got, err := read(ctx, b, "open", func(tx transaction) (int, error) { return b.readFormat(ctx, tx) })
	if err != nil {
		return nil, false, errors.Join(err, b.Close())
	}
	return b, got != 0, nil
}

// undoing is an engine that undoes its transactions.
type undoing struct{ engine }

var errUndone = errors.New("it was only to be examined")

func (u undoing) transact(ctx context.Context, mode mode, f func(tx transaction) error) error {
	err := u.engine.transact(ctx, mode, func(tx transaction) error {
		if err := f(tx); err != nil {
			return err
		}
		return errUndone
	})
	if errors.Is(err, errUndone) {
		return nil
	}
	return err
}

// Ping returns nil if the server answers, and waits for no lock. With fresh it opens a connection of its own, which tells a pool that is busy
// from a server that is out of reach.
func (ds *Daemons) Ping(ctx context.Context, fresh bool) error {
	use := ds.server().use
	if fresh {
		use = ds.server().useFresh
	}
	// Also on a fresh connection, since a pooler accepts those without its server.
	return during("ping", use(ctx, func(conn *pgx.Conn) (bool, error) {
		began := time.Now()
		err := conn.Ping(ctx)
		if err == nil {
			ds.server().noteTrip(began)
		}
		return false, postgresError(err)
	}))
}

// RoundTrip returns how far away the server is: the fastest of the last three answers to a ping or a BEGIN, rounded down to 5 ms and at most 500
// ms. It is 0 for SQLite.
func (b *Backend) RoundTrip() time.Duration {
	if p, ok := b.engine.(*postgres); ok {
		return min(p.roundTrip(), 500*time.Millisecond).Truncate(5 * time.Millisecond)
	}
	return 0
}

func (p *postgres) roundTrip() time.Duration {
	return time.Duration(min(p.trips[0].Load(), p.trips[1].Load(), p.trips[2].Load()))
}

// noteTrip takes the time of a statement that has just been answered, and waits for no lock and no disk.
func (p *postgres) noteTrip(began time.Time) {
	p.trips[p.tripCount.Add(1)%3].Store(int64(time.Since(began)))
}

// useFresh calls f with a connection outside of the pool, which is made as the pool makes its own.
func (p *postgres) useFresh(ctx context.Context, f func(*pgx.Conn) (bool, error)) error {
	config := p.pool.Config()
	if err := config.BeforeConnect(ctx, config.ConnConfig); err != nil {
		return err
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return postgresError(err)
	}
	defer func() { _ = conn.Close(ctx) }()
	_, err = f(conn)
	return err
}
