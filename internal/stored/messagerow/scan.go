package messagerow

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/idscan"
	"github.com/otpd/otpd/wire"
)

// Scan visits the messages to some objects, as [idscan.Scan] does. If visit returns false, it skips the others of that
// target. ask sends a query of the class of messages to the database.
func Scan(targets []do.ID, ask func(wire.DBSelect) (*wire.DBFound, error), visit func(Row) bool) error {
	return idscan.Scan(FieldTarget, targets, ask, func(row *wire.DBObject) bool { return visit(Read(row)) })
}
