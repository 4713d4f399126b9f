package sqldb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/otpd/otpd/database"
)

// connectTimeout limits the time for one connection, unless the address has connect_timeout.
const connectTimeout = 10 * time.Second

// OpenPostgres opens a PostgreSQL database by its URL: see Open.
func OpenPostgres(ctx context.Context, url string) (*Backend, error) {
	return openPostgres(ctx, url, kept)
}

func openPostgres(ctx context.Context, url string, of use) (*Backend, error) {
	config, err := parseAddress(url)
	if err != nil {
		return nil, fmt.Errorf("database: open: %w: %w", database.ErrAddress, err)
	}
	config.ConnConfig.ConnectTimeout = cmp.Or(config.ConnConfig.ConnectTimeout, connectTimeout)
	if config.ConnConfig.RuntimeParams["application_name"] == "" {
		config.ConnConfig.RuntimeParams["application_name"] = "otpd"
	}
	if of == bare {
		config.ConnConfig.RuntimeParams["application_name"] += copySuffix
	}
	config.ConnConfig.OnNotice = noteUnreplicated
	seekPrimary(&config.ConnConfig.Config, url)
	heedPooler(config, url)
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("database: open: %w", postgresError(err))
	}
	return newBackend(ctx, postgresDialect{}, &postgres{pool: pool}, of)
}

// seekPrimary makes an address with several hosts lead to the primary, unless it sets target_session_attrs. The driver's default
// is the first host that answers, and after a failover that is a standby.
func seekPrimary(c *pgconn.Config, address string) {
	several := slices.ContainsFunc(c.Fallbacks, func(f *pgconn.FallbackConfig) bool { return f.Host != c.Host || f.Port != c.Port })
	if several && c.ValidateConnect == nil && !strings.Contains(address, "target_session_attrs") {
		c.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	}
}

// postgres is the engine on a pool of connections.
type postgres struct {
	pool      *pgxpool.Pool
	lastReset atomic.Pointer[time.Time] // of the pool; nil: never
}

// resetEvery limits how often the connections are replaced while the server stays read-only.
const resetEvery = time.Second

// reconnect replaces all connections after one of them was refused a write. After a failover they lead to a standby, and the pool
// would keep them for an hour, although the address already leads to the new primary.
func (p *postgres) reconnect() {
	last, now := p.lastReset.Load(), time.Now()
	if (last == nil || now.Sub(*last) >= resetEvery) && p.lastReset.CompareAndSwap(last, &now) {
		p.pool.Reset()
	}
}

// closeTimeout is how long close waits for the server. For a connection on which a query was given up, pgx would wait 15 s.
const closeTimeout = time.Second

func (p *postgres) close() error {
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		p.pool.Close()
	}()
	select {
	case <-closed:
	case <-time.After(closeTimeout): // the server hangs, and has got all that it takes
	}
	return nil
}

func (p *postgres) transact(ctx context.Context, mode mode, f func(tx transaction) error) error {
	err := attempts(ctx, func() (err error) {
		conn, err := p.pool.Acquire(ctx)
		if err != nil {
			return postgresError(err)
		}
		defer conn.Release()
		tx, err := conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: beginSQL(ctx, mode)})
		if err != nil {
			return postgresError(err)
		}
		// Also if f panics, so that the connection can be used again.
		defer func() { err = errors.Join(err, rollback(ctx, tx)) }()
		if err := f(&postgresTx{tx}); err != nil {
			return err
		}
		return commit(ctx, tx)
	})
	if errors.Is(err, database.ErrReadOnly) {
		p.reconnect()
	}
	return err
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
func beginSQL(ctx context.Context, mode mode) string {
	text := "BEGIN ISOLATION LEVEL READ COMMITTED"
	if mode == reading {
		text = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY" // one snapshot for all statements
	}
	text += fmt.Sprintf("; SET LOCAL idle_in_transaction_session_timeout = %d", idleLimit.Milliseconds())
	if mode != changing {
		text += statementLimit(ctx, 2)
	}
	return text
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
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectTimeout)
	defer cancel()
	err := tx.Rollback(ctx)
	if err == nil || errors.Is(err, pgx.ErrTxClosed) || tx.Conn().IsClosed() {
		return nil
	}
	return postgresError(err)
}

type postgresTx struct{ tx pgx.Tx }

func (t *postgresTx) query(ctx context.Context, s statement) ([]sqlRow, error) {
	rows, err := t.tx.Query(ctx, s.sql, s.args...)
	if err != nil {
		return nil, postgresError(err)
	}
	return readPostgresRows(rows)
}

func readPostgresRows(rows pgx.Rows) ([]sqlRow, error) {
	defer rows.Close()
	var out []sqlRow
	for rows.Next() {
		values, err := rows.Values()
		if err != nil {
			return nil, postgresError(err)
		}
		out = append(out, values)
	}
	return out, postgresError(rows.Err())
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
func (t *postgresTx) exchange(ctx context.Context, statements []statement) (read [][]sqlRow, err error) {
	var queue pgx.Batch
	for _, s := range statements {
		queue.Queue(s.sql, s.args...)
	}
	answers := t.tx.SendBatch(ctx, &queue)
	defer func() {
		if closeErr := postgresError(answers.Close()); err == nil && closeErr != nil {
			err = closeErr
		}
	}()
	read = make([][]sqlRow, len(statements))
	for i := range read {
		rows, err := answers.Query()
		if err == nil {
			read[i], err = readPostgresRows(rows)
		} else {
			err = postgresError(err)
		}
		if err != nil {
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
