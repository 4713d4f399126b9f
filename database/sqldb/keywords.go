package sqldb

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/fields"
)

// withKeywords returns the column clients of a row in otpd_daemon: the address, followed by the guarded keywords and
// the levels that this daemon knows. A column of their own would need a new format, and thus a new level.
func (b *Backend) withKeywords(address string) string {
	return address + " " + fields.KnownWords().Guarded().String() + " " + b.levels.Words()
}

// runningText reads the daemons that run, alone or in a cluster.
const runningText = `SELECT id, name, route, clients FROM otpd_daemon
	WHERE CASE route WHEN '' THEN asked ELSE seen END > statement_timestamp() - interval '%d ms'`

// UnknownKeywords, for otpd's own packages, returns which of some guarded keywords a daemon that runs on a PostgreSQL
// database does not know. An SQLite file does not show who uses it, so there the result is empty.
func (b *Backend) UnknownKeywords(ctx context.Context, k fields.Words) (fields.Words, error) {
	if !b.isPostgres() {
		return 0, nil
	}

	return read(ctx, b, "running daemons", func(tx transaction) (unknown fields.Words, err error) {
		rows, err := tx.query(ctx, statement{sql: tableExists("otpd_daemon")})
		if err != nil || len(rows) == 0 {
			return 0, err
		}

		rows, err = tx.query(ctx, statement{sql: fmt.Sprintf(runningText, alive.Milliseconds())})
		for _, row := range rows {
			clients, _ := row[3].(string)
			unknown |= k.Without(clients)
		}
		return unknown, err
	})
}
