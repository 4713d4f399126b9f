package sqldb

import (
	"context"
	"database/sql"
	"reflect"
	"time"

	"modernc.org/libc"
	sqlite3 "modernc.org/sqlite/lib"
)

// interruptEvery is how often an interrupt is repeated. SQLite ignores one that comes just before a statement's first
// step.
const interruptEvery = 10 * time.Millisecond

// handleOf returns the sqlite3* of a connection, for which the driver has no method. It returns 0 if a later release of
// the driver keeps the pointer elsewhere.
func handleOf(conn *sql.Conn) (handle uintptr) {
	_ = conn.Raw(func(c any) error { // it fails only if the connection is closed
		if field := reflect.Indirect(reflect.ValueOf(c)).FieldByName("db"); field.Kind() == reflect.Uintptr {
			handle = uintptr(field.Uint())
		}
		return nil
	})
	return handle
}

// interruptWhenDone interrupts the connection's statement when ctx ends. The driver does so only until a query has its
// first row, although SQLite may read a whole table in search of the second. The connection has a handle.
//
// The caller calls stop before it uses the connection for anything else. No interrupt comes after stop has returned,
// and SQLite forgets earlier ones when it begins the next statement.
func (c *sqliteConn) interruptWhenDone(ctx context.Context) (stop func()) {
	finished := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		tls := libc.NewTLS() // that of the connection belongs to the goroutine of the statement
		defer tls.Close()

		for {
			sqlite3.Xsqlite3_interrupt(tls, c.handle)
			select {
			case <-finished:
				return
			case <-time.After(interruptEvery):
			}
		}
	})

	return func() {
		if !cancel() {
			finished <- struct{}{}
		}
	}
}
