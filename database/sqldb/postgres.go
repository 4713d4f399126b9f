package sqldb

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
)

// leastConns is the least default size of the pool. Expensive queries may occupy two connections, on top of the driver's four.
const leastConns = 6

// maxConnIdle is after how long an unused connection is closed, which the pool checks once a minute. Most daemons of a
// cluster need only one or two, but open more whenever the server is slow.
const maxConnIdle = 30 * time.Second

// OpenPostgres opens a PostgreSQL database by its URL: see Open.
func OpenPostgres(ctx context.Context, url string) (*Backend, error) {
	return openPostgres(ctx, url, kept)
}

func openPostgres(ctx context.Context, url string, of use) (*Backend, error) {
	config, err := parseAddress(url)
	if err != nil {
		return nil, fmt.Errorf("database: open: %w: %w", database.ErrAddress, err)
	}
	config.ConnConfig.ConnectTimeout = connectTimeout(&config.ConnConfig.Config)
	if !strings.Contains(url, "pool_max_conns") {
		config.MaxConns = max(config.MaxConns, leastConns)
	}
	if !strings.Contains(url, "pool_max_conn_idle_time") {
		config.MaxConnIdleTime = maxConnIdle
	}
	// The pool would keep the place of a connection whose ping gets no answer for 15 s. BEGIN does as well: see use.
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	if config.ConnConfig.RuntimeParams["application_name"] == "" {
		config.ConnConfig.RuntimeParams["application_name"] = "otpd"
	}
	if of == bare {
		config.ConnConfig.RuntimeParams["application_name"] += copySuffix
	}
	config.ConnConfig.OnNotice = noteUnreplicated
	p, seeks := &postgres{}, seekPrimary(&config.ConnConfig.Config, url)
	config.BeforeConnect = func(_ context.Context, c *pgx.ConnConfig) error {
		if seeks && p.last.Load() == nil {
			c.ValidateConnect = preferWritable()
		}
		p.last.first(&c.Config)
		return nil
	}
	heedPooler(config, url)
	if p.pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return nil, fmt.Errorf("database: open: %w", postgresError(err))
	}
	if seeks {
		p.seekUntil, p.stopSeeking = context.WithCancel(context.WithoutCancel(ctx))
	}
	return newBackend(ctx, postgresDialect{}, p, of)
}

// postgres is the engine on a pool of connections.
type postgres struct {
	pool      *pgxpool.Pool
	lastReset atomic.Pointer[time.Time] // of the pool; nil: never
	lastEnd   atomic.Pointer[time.Time] // of a transaction whose connection survived it; nil: never
	closing   sync.WaitGroup            // connections that have left the pool: see release
	trips     [3]atomic.Int64           // see RoundTrip
	tripCount atomic.Uint64

	last        lastHost
	seeking     atomic.Bool     // see seekWritable
	seekUntil   context.Context // ends with close; nil: the address leaves no choice of hosts
	stopSeeking context.CancelFunc
}

// resetEvery limits how often the connections are replaced while the server stays read-only or silent.
const resetEvery = time.Second

// reconnect replaces all connections after one of them was refused a write, or got no answer. After a failover they lead to a standby
// or to a lost machine, and the pool would keep them, although the address already leads to the new primary.
// It reports whether it did.
func (p *postgres) reconnect() bool {
	last, now := p.lastReset.Load(), time.Now()
	due := (last == nil || now.Sub(*last) >= resetEvery) && p.lastReset.CompareAndSwap(last, &now)
	if due {
		p.pool.Reset()
	}
	return due
}

// closeTimeout is how long close waits for the server. For a connection on which a query was given up, pgx would wait 15 s.
const closeTimeout = time.Second

func (p *postgres) close() error {
	if p.stopSeeking != nil {
		p.stopSeeking()
	}
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		p.pool.Close()
		p.closing.Wait()
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout): // the server hangs, and has got all that it takes
	}
	return nil
}

func (p *postgres) transact(ctx context.Context, mode mode, f func(tx transaction) error) error {
	return p.try(ctx, func(conn *pgx.Conn) (begun bool, err error) {
		began := time.Now()
		tx, err := conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: beginSQL(ctx, conn.PgConn(), mode)})
		if err != nil {
			return false, postgresError(err)
		}
		p.noteTrip(began)
		// Also if f panics, so that the connection can be used again.
		defer func() { err = errors.Join(err, rollback(ctx, tx)) }()
		if err := f(&postgresTx{tx}); err != nil {
			return true, err
		}
		return true, commit(ctx, tx)
	})
}

// atOnce runs a whole transaction in one round trip, or two if the connection has not prepared it yet. The server never waits for this
// process in between, so a slow link does not make it hold locks for longer. It must be safe to repeat.
// Behind a pooler, BEGIN takes a round trip of its own, since preparing the statements needs the right search_path.
func (p *postgres) atOnce(ctx context.Context, statements ...statement) (answers [][]sqlRow, err error) {
	began := time.Now()
	err = p.try(ctx, func(conn *pgx.Conn) (bool, error) {
		limit := statement{"SELECT set_config('statement_timeout', $1, true)", []any{"0"}}
		if deadline, ok := ctx.Deadline(); ok {
			// It would commit without an answer and lose the connection, and so would each later attempt.
			if time.Until(deadline) < min(time.Since(began), 2*p.roundTrip()) {
				return false, fmt.Errorf("%w: connecting has left no time for the transaction", database.ErrUnavailable)
			}
			limit.args[0] = fmt.Sprint(max(1, time.Until(deadline).Milliseconds()/2))
		}
		data, begin := conn.PgConn().CustomData(), []statement{{sql: "BEGIN ISOLATION LEVEL READ COMMITTED"}, limit}
		delete(data, unreplicated)
		if isPooled(conn.PgConn()) {
			// After an error, the pool closes a connection that is still in its transaction.
			if _, err := conn.Exec(ctx, beginSQL(ctx, conn.PgConn(), writing)); err != nil {
				return false, postgresError(err)
			}
			begin = nil
		}

		all, err := sendBatch(ctx, conn.SendBatch, slices.Concat(begin, statements, []statement{{sql: "COMMIT"}}))
		switch {
		case err == nil && data[unreplicated] != nil:
			err = errUnreplicated
		case err == nil:
			answers = all[len(begin) : len(all)-1]
		case conn.PgConn().TxStatus() == 'E':
			_, _ = conn.Exec(ctx, "ROLLBACK") // or else the pool closes the connection
		}
		return false, err
	})
	return answers, err
}

// try is use for a transaction, which is repeated if the database gives up on it.
func (p *postgres) try(ctx context.Context, f func(*pgx.Conn) (begun bool, err error)) error {
	err := attempts(ctx, func() error { return p.use(ctx, f) })
	if errors.Is(err, database.ErrReadOnly) && p.reconnect() {
		p.seekWritable()
	}
	return err
}

// use calls f with a connection of the pool. If that turns out to be lost before f has begun anything, f gets a new one.
func (p *postgres) use(ctx context.Context, f func(*pgx.Conn) (begun bool, err error)) error {
	stale, err := p.useOnce(ctx, f)
	if stale { // as after a restart of the server, so the others probably are, too
		p.pool.Reset()
		_, err = p.useOnce(ctx, f)
	}
	return err
}

func (p *postgres) useOnce(ctx context.Context, f func(*pgx.Conn) (begun bool, err error)) (stale bool, err error) {
	conn, err := p.pool.Acquire(ctx)
	if err != nil {
		if _, named := errors.AsType[*pgconn.ConnectError](err); !named && errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no connection to %s: %w", strings.Join(hostsOf(&p.pool.Config().ConnConfig.Config), " or "), err)
		}
		return false, postgresError(err)
	}
	defer p.release(ctx, conn, time.Now())
	begun, err := f(conn.Conn())
	return err != nil && !begun && ctx.Err() == nil && conn.Conn().IsClosed(), err
}

// silence is how long no transaction must have ended for a timeout to count against the server, and not only against its own transaction.
const silence = 500 * time.Millisecond

// release gives back a connection that was acquired at a time. One whose answer was not awaited leaves the pool at once, because the driver
// takes up to 15 s to close it. If the server is silent, the other connections go too: each would cost a timeout of its own.
func (p *postgres) release(ctx context.Context, conn *pgxpool.Conn, acquired time.Time) {
	now := time.Now()
	if !conn.Conn().IsClosed() {
		p.lastEnd.Store(&now)
	}
	if !conn.Conn().IsClosed() || ctx.Err() == nil {
		conn.Release()
		return
	}
	if last := p.lastEnd.Load(); now.Sub(acquired) >= silence && (last == nil || now.Sub(*last) >= silence) {
		p.reconnect()
	}
	closed := conn.Conn().PgConn().CleanupDone()
	p.closing.Go(func() { <-closed })
	conn.Hijack()
}

// errUnreplicated ends a commit whose wait for a synchronous replica was canceled, as by pg_cancel_backend. PostgreSQL only warns and
// reports success, although a failover would lose the transaction.
var errUnreplicated = fmt.Errorf("%w: the wait for a synchronous replica was canceled", database.ErrUnavailable)

// unreplicated is the key of that warning in the data of its connection.
const unreplicated = "otpd.unreplicated"

func noteUnreplicated(conn *pgconn.PgConn, n *pgconn.Notice) {
	if n.Routine == "SyncRepWaitForLSN" && n.Code == "01000" { // the text depends on the server's language
		conn.CustomData()[unreplicated] = true
	}
}

// commit commits the transaction of a connection that is not released before it returns.
func commit(ctx context.Context, tx pgx.Tx) error {
	data := tx.Conn().PgConn().CustomData()
	delete(data, unreplicated)
	err := tx.Commit(ctx)
	if err == nil && data[unreplicated] != nil {
		return errUnreplicated
	}
	return postgresError(err)
}

// idleLimit is how long a transaction may be idle between two statements before the server ends it. Otherwise a daemon that was
// stopped during one would keep its locks, and nobody could take over its partitions.
const idleLimit = 2 * time.Second

// beginSQL starts a transaction. It sets the limits for the transaction and not for the connection, which clients of a pooler may
// share.
func beginSQL(ctx context.Context, conn *pgconn.PgConn, mode mode) string {
	text := "BEGIN ISOLATION LEVEL READ COMMITTED"
	if mode == reading {
		text = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY" // one snapshot for all statements
	}
	text += fmt.Sprintf("; SET LOCAL idle_in_transaction_session_timeout = %d", idleLimit.Milliseconds())
	if isPooled(conn) {
		text += "; " + undoDumpLocally
	}

	// A migration, its dry run and the like have no deadline, and must outlast the limit of a hosted server.
	if _, limited := ctx.Deadline(); mode == changing || !limited {
		for _, name := range durationLimits(conn) {
			text += "; SET LOCAL " + name + " = 0"
		}
		return text
	}
	return text + statementLimit(ctx, 2)
}

// durationLimits returns the settings by which a connection's server ends long work.
func durationLimits(conn *pgconn.PgConn) []string {
	var major int
	if _, err := fmt.Sscanf(conn.ParameterStatus("server_version"), "%d", &major); err != nil || major < 17 {
		return []string{"statement_timeout"}
	}
	return []string{"statement_timeout", "transaction_timeout"}
}

// statementLimit gives each following statement a share of the time that ctx has left, so that a statement that waits for a lock,
// or takes long, fails alone and leaves time for the others.
func statementLimit(ctx context.Context, share time.Duration) string {
	deadline, ok := ctx.Deadline()
	if !ok {
		return ""
	}
	return fmt.Sprintf("; SET LOCAL statement_timeout = %d", max(1, (time.Until(deadline)/share).Milliseconds()))
}

// rollback ends a transaction unless it has ended, even after the end of ctx. A lost connection has been reported already.
func rollback(ctx context.Context, tx pgx.Tx) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), idleLimit)
	defer cancel()
	err := tx.Rollback(ctx)
	if err == nil || errors.Is(err, pgx.ErrTxClosed) || tx.Conn().IsClosed() {
		return nil
	}
	return postgresError(err)
}

type postgresTx struct{ tx pgx.Tx }

func (t *postgresTx) query(ctx context.Context, s statement) ([]sqlRow, error) {
	return readPostgresRows(t.tx.Query(ctx, s.sql, s.args...))
}

func readPostgresRows(rows pgx.Rows, err error) (all []sqlRow, _ error) {
	err = eachPostgresRow(rows, err, func(row sqlRow) error {
		all = append(all, row)
		return nil
	})
	return all, err
}

// eachPostgresRow takes the results of a query, and calls each for its rows until that returns an error.
func eachPostgresRow(rows pgx.Rows, err error, each func(sqlRow) error) error {
	if err != nil {
		return postgresError(err)
	}
	defer rows.Close()
	for rows.Next() {
		values, err := valuesOf(rows)
		if err != nil {
			return postgresError(err)
		}
		if err := each(values); err != nil {
			return err
		}
	}
	return postgresError(rows.Err())
}

// valuesOf is rows.Values, with a short way for the id and the version that each write returns.
func valuesOf(rows pgx.Rows) ([]any, error) {
	raw, columns := rows.RawValues(), rows.FieldDescriptions()
	is := func(i int, oid uint32, size int) bool {
		return columns[i].DataTypeOID == oid && columns[i].Format == pgx.BinaryFormatCode && len(raw[i]) == size
	}
	if len(raw) == 2 && is(0, pgtype.UUIDOID, 16) && is(1, pgtype.Int8OID, 8) {
		return []any{[16]byte(raw[0]), int64(binary.BigEndian.Uint64(raw[1]))}, nil
	}
	return rows.Values()
}

// All savepoints can have the same name, because a name means the innermost one.
func (t *postgresTx) savepoint(ctx context.Context) error {
	return t.exec(ctx, "SAVEPOINT otpd"+statementLimit(ctx, 6))
}

func (t *postgresTx) release(ctx context.Context) error { return t.exec(ctx, "RELEASE SAVEPOINT otpd") }

func (t *postgresTx) undo(ctx context.Context) error {
	if err := t.exec(ctx, "ROLLBACK TO SAVEPOINT otpd"); err != nil {
		return err
	}
	return t.release(ctx)
}

func (t *postgresTx) exec(ctx context.Context, sql string) error {
	_, err := t.tx.Exec(ctx, sql)
	return postgresError(err)
}

// exchange implements exchanger.
func (t *postgresTx) exchange(ctx context.Context, statements []statement) ([][]sqlRow, error) {
	return sendBatch(ctx, t.tx.SendBatch, statements)
}

func sendBatch(ctx context.Context, send func(context.Context, *pgx.Batch) pgx.BatchResults, statements []statement) (read [][]sqlRow, err error) {
	var queue pgx.Batch
	for _, s := range statements {
		queue.Queue(s.sql, s.args...)
	}
	answers := send(ctx, &queue)
	defer func() {
		if closeErr := postgresError(answers.Close()); err == nil && closeErr != nil {
			err = closeErr
		}
	}()
	read = make([][]sqlRow, len(statements))
	for i := range read {
		if read[i], err = readPostgresRows(answers.Query()); err != nil {
			return nil, &statementError{i, err}
		}
	}
	return read, nil
}

// apart returns errApart if one statement among many was refused.
func apart(err error) error {
	if _, ok := errors.AsType[*refusedError](err); ok {
		return errApart
	}
	return err
}

// errLimit marks SQLSTATE 54000. It means that a value is too large for an index or a row, or that the server takes no writes at
// all because it runs out of transaction ids. A write of a small row finds out which.
var errLimit = errors.New("program limit exceeded")

// postgresError interprets an error of the driver by its SQLSTATE (PostgreSQL's manual, appendix A). Errors that end the
// connection, and those that are no answer of the server, are about the database. All others are about the statement, and so
// about one row or table, unless the code says otherwise.
func postgresError(err error) error {
	if err == nil {
		return nil
	}
	var pg *pgconn.PgError
	switch {
	case errors.Is(err, database.ErrAddress):
		return err
	case errors.Is(err, errPooled):
		return fmt.Errorf("%w: %w", errAgain, err)
	case !errors.As(err, &pg) || len(pg.Code) != 5:
		return fmt.Errorf("%w: %w", database.ErrUnavailable, err)
	}
	switch pg.Code {
	case "23505": // unique_violation
		return &refusedError{&uniqueError{index: pg.ConstraintName}}
	case "40001", "40P01": // serialization_failure, deadlock_detected
		return fmt.Errorf("%w: %w", errAgain, err)
	case "0A000": // feature_not_supported
		if pg.Routine == "RevalidateCachedQuery" { // somebody has altered the table since this connection prepared the statement
			return fmt.Errorf("%w: %w", errAgain, err)
		}
	case "26000", "42P05": // invalid_sql_statement_name, duplicate_prepared_statement
		return fmt.Errorf("%w: a pooler gives each transaction another connection, as PgBouncer does in transaction mode; "+
			"with %s=cache_describe in the address otpd can use it: %w", database.ErrUnavailable, execMode, err)
	case "42501": // insufficient_privilege: of one table
		return &refusedError{fmt.Errorf("%w: %w", database.ErrDenied, err)}
	case "25006": // read_only_sql_transaction: default_transaction_read_only, or a standby
		return fmt.Errorf("%w: %w", database.ErrReadOnly, err)
	case "55P03": // lock_not_available
		return &refusedError{fmt.Errorf("%w: %w", database.ErrLocked, err)}
	case "53100": // disk_full
		return fmt.Errorf("%w: %w", database.ErrFull, err)
	case "3D000": // invalid_catalog_name: no such database
		return fmt.Errorf("%w: %w", database.ErrAddress, err)
	case "54000": // program_limit_exceeded
		return &refusedError{fmt.Errorf("%w: %w: %w", database.ErrValue, errLimit, err)}
	}
	class := pg.Code[:2]
	switch {
	case class == "28": // invalid authorization
		return fmt.Errorf("%w: %w", database.ErrDenied, err)
	case isFatal(pg), class == "25", pg.Code == "08P01": // the last is PgBouncer's code for everything
		return fmt.Errorf("%w: %w", database.ErrUnavailable, err)
	case class == "42": // the statement does not fit the tables: a table or column is missing or has another type
		return &refusedError{fmt.Errorf("%w: %w", database.ErrSchema, err)}
	case strings.Contains(valueClasses, class), !strings.Contains(serverClasses, class):
		return &refusedError{fmt.Errorf("%w: %w", database.ErrValue, err)}
	}
	// For example a time-out, a damaged index, an unreadable file or a lock.
	return &refusedError{fmt.Errorf("%w: %w", database.ErrFailed, err)}
}

const (
	// valueClasses are the classes of errors about data: violated constraints and triggers that somebody has added to the table,
	// and values that are too large for an index or a row.
	valueClasses = "09 20 21 22 23 27 2F 38 39 44 54 P0"
	// serverClasses are all other classes of PostgreSQL. A code of an unknown class comes from a trigger.
	serverClasses = "00 01 02 03 08 0A 0B 0F 0L 0P 0Z 24 25 26 28 2B 2D 34 3B 3D 3F 40 42 53 55 57 58 72 F0 HV XX"
)

// isFatal reports whether the error ended the connection. PgBouncer sends only one of the two forms of the severity.
func isFatal(pg *pgconn.PgError) bool {
	return cmp.Or(pg.SeverityUnlocalized, pg.Severity) != "ERROR"
}

// lackingPrivileges is a query for each table on which the role lacks privileges, and their names.
const lackingPrivileges = `SELECT relname::text, string_agg(p, ', ' ORDER BY n)
	FROM pg_class c, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) WITH ORDINALITY AS needed (p, n)
	WHERE relkind IN ('r', 'p') AND relnamespace = ` + ownSchema + ` AND NOT has_table_privilege(c.oid, p) GROUP BY relname ORDER BY relname`

// MissingPrivileges returns what the role lacks on the tables of the stored schema's classes, and on otpd's own tables.
// Each item has the form of a GRANT: INSERT, DELETE ON "Avatar". SQLite has no privileges.
func (b *Backend) MissingPrivileges(ctx context.Context) (classes, own []string, err error) {
	if !b.isPostgres() {
		return nil, nil, nil
	}
	schema, err := read(ctx, b, "schema record", func(tx transaction) (*do.Schema, error) { return b.storedSchema(ctx, tx) })
	if err != nil {
		return nil, nil, err
	}
	rows, err := b.readRows(ctx, "read privileges", lackingPrivileges)
	for _, row := range rows {
		name := fmt.Sprint(row[0])
		grant := fmt.Sprintf("%s ON %s", row[1], quote(name))
		switch {
		case name == "otpd_transaction": // no row can be read or written without it
			classes = append(classes, grant)
		case name == asideName: // a daemon can do without: see findAsides
		case strings.HasPrefix(name, "otpd_"):
			own = append(own, grant)
		case schema != nil && schema.Class(name) != nil && b.tables.of(schema.Class(name)) != nil:
			classes = append(classes, grant)
		}
	}
	return classes, own, err
}
