package messagerow

import (
	"math"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A map may be closed for good with any number of messages due, and the search for due messages must not read these
// again and again. So they are parked: their column Next is moved by a fixed time, to before Earliest.
//
// Unlike a later time, that keeps them in order, and ahead of their target's newer messages.

// The times for which a message can be sent. Unix nanoseconds reach from 1677 to 2262.
var (
	Earliest = time.Unix(0, 0).UTC()
	Latest   = time.Unix(0, math.MaxInt64).AddDate(-1, 0, 0)
)

// parkedBy is longer than the time from Earliest to Latest.
const parkedBy = 292 * 365 * 24 * time.Hour

// awaitsRoot begins the Error of a parked message. The id of the root follows.
const awaitsRoot = "it waits for the root "

// Park returns the write that sets a message aside until a root exists. Retry takes that back.
func (r *Row) Park(root do.ID) *wire.DBSet {
	return r.set(Waiting, 0, awaitsRoot+root.String(), r.Due.Add(-parkedBy))
}

// Root returns the root for which a parked message waits.
func (r *Row) Root() do.ID {
	root, _ := do.ParseID(strings.TrimPrefix(r.Error, awaitsRoot)) // Park has written it
	return root
}

// NextValue returns what the column Next has.
func (r *Row) NextValue() []byte {
	if r.Parked {
		return Time(r.Next.Add(-parkedBy))
	}
	return Time(r.Next)
}

// unpark reads the column Next.
func unpark(stored time.Time) (next time.Time, parked bool) {
	if stored.Before(Earliest) {
		return stored.Add(parkedBy), true
	}
	return stored, false
}

// IsParked is the condition for the parked messages.
func IsParked() wire.DBCondition {
	return wire.DBCondition{Field: FieldNext, Is: wire.Less, Value: Time(Earliest)}
}
