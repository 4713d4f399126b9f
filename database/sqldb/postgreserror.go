package sqldb

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/otpd/otpd/database"
)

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
	severity := pg.SeverityUnlocalized
	severity = cmp.Or(severity, pg.Severity)
	return severity != "ERROR"
}
