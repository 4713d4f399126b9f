package sqldb

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// A pooler like PgBouncer in transaction mode gives each transaction another connection to the server. Named prepared statements,
// the default of the driver, are then missing or already exist. So behind a pooler only the descriptions of statements are
// cached, which costs the server a parse for each statement.

// execMode is the parameter of an address that selects how the driver runs statements. If it is set, it is respected.
const execMode = "default_query_exec_mode"

// errPooled ends the first connection that turns out to use a pooler.
var errPooled = errors.New("the connection goes through a pooler")

// heedPooler lets the connections of a pool find out whether they use a pooler. config has a BeforeConnect.
func heedPooler(config *pgxpool.Config, address string) {
	if strings.Contains(address, execMode) {
		return
	}
	var pooled atomic.Bool
	before := config.BeforeConnect
	config.BeforeConnect = func(ctx context.Context, c *pgx.ConnConfig) error {
		if pooled.Load() {
			c.DefaultQueryExecMode = pgx.QueryExecModeCacheDescribe
		}
		return before(ctx, c)
	}
	config.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		if conn.Config().DefaultQueryExecMode == pgx.QueryExecModeCacheDescribe { // not the flag, which may be newer than the connection
			return nil
		}
		// A pooler sends clients a process id of its own instead of that of the server process.
		var pid uint32
		if err := conn.QueryRow(ctx, "SELECT pg_backend_pid()", pgx.QueryExecModeSimpleProtocol).Scan(&pid); err != nil {
			return err
		}
		if pid == conn.PgConn().PID() {
			return nil
		}
		pooled.Store(true)
		return errPooled
	}
}
