package sqldb

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
)

// ErrAttended, for otpd's own packages, says that a single daemon runs on the database, or did so a moment ago.
var ErrAttended = errors.New("another daemon is running on this database")

// attendedText finds the other single daemons that may be alive. None could report while the server was down.
const attendedText = `SELECT 1 FROM otpd_daemon WHERE route = '' AND id <> $1 AND asked IS NOT NULL
	AND greatest(asked, pg_postmaster_start_time()) > statement_timestamp() - interval '%d ms'`

// CheckUnattended, for otpd's own packages, returns ErrAttended if a single daemon with another id may be running.
func (b *Backend) CheckUnattended(ctx context.Context, daemon do.ID) error {
	if !b.isPostgres() {
		return nil
	}
	return b.engine.transact(ctx, reading, func(tx transaction) error { return b.unattended(ctx, tx, daemon) })
}

func (b *Backend) unattended(ctx context.Context, tx transaction, daemon do.ID) error {
	rows, err := tx.query(ctx, statement{fmt.Sprintf(attendedText, alive.Milliseconds()), []any{b.d.id(daemon)}})
	if err == nil && len(rows) > 0 {
		return ErrAttended
	}
	return err
}

// AttendAlone, for otpd's own packages, is CheckUnattended and Attend in one step, so that only one of two daemons that
// start together succeeds.
func (b *Backend) AttendAlone(ctx context.Context, daemon do.ID) error {
	if !b.isPostgres() {
		return nil
	}

	err := b.change(ctx, func(tx transaction) error {
		if err := execute(ctx, tx, lockDaemons); err != nil {
			return err
		}
		if err := b.unattended(ctx, tx, daemon); err != nil {
			return err
		}

		// The rows of dead daemons would count again after the next restart of the server.
		return execute(ctx, tx,
			statement{sql: "DELETE FROM otpd_daemon WHERE route = ''"},
			statement{attendText, []any{b.d.id(daemon), b.withKeywords("")}})
	})
	if err != nil {
		return err
	}

	b.Attend(ctx, daemon)
	return nil
}
