package sqldb

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// A pooler in transaction mode hands a session from client to client, with the settings that each has changed. pg_dump
// changes several before it begins its transaction, and with its empty search_path otpd would find no table. So behind
// a pooler, each transaction starts by taking those settings back.

// pooledKey marks a connection that goes through a pooler, in its CustomData.
const pooledKey = "otpd.pooled"

func isPooled(conn *pgconn.PgConn) bool { return conn.CustomData()[pooledKey] != nil }

// IsProxied, for otpd's own packages, reports whether a pooler or another proxy has answered a connection. Those give
// their clients a process id of their own instead of that of the server process.
func IsProxied(ctx context.Context, conn *pgx.Conn) (bool, error) {
	var pid uint32
	err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeExec).Scan(&pid)
	if err != nil {
		return false, err
	}
	return pid != conn.PgConn().PID(), nil
}

// undoDumpFormat resets the role, and each setting that has pg_dump's value: set_config takes NULL for the default.
// Another value stays, since the pooler may have set it for otpd. Older servers lack the last setting.
//
// The rest of what pg_dump sets is harmless. It lifts timeouts, of which otpd sets its own, and chooses formats of
// dates, intervals and floats that the driver reads. PgBouncer itself keeps each client's encoding.
const undoDumpFormat = `SELECT pg_catalog.set_config('role', NULL, %[1]t);
	SELECT pg_catalog.set_config(name, NULL, %[1]t) FROM (VALUES
		('search_path', ''), ('row_security', 'off'), ('quote_all_identifiers', 'on'),
		('restrict_nonsystem_relation_kind', 'view, foreign-table')
	) AS dump (name, value) WHERE pg_catalog.current_setting(name, true) = value`

// The statements that undo pg_dump's settings until the end of the transaction, and for the session.
var (
	undoDumpLocally   = fmt.Sprintf(undoDumpFormat, true)
	undoDumpInSession = fmt.Sprintf(undoDumpFormat, false)
)
