package messagerow

import (
	"time"

	"github.com/otpd/otpd/internal/stored/crashes"
	"github.com/otpd/otpd/wire"
)

// WriteCrashes returns the write that stores Crashes, and leaves the message in its place. It fails if the row has
// changed since it was read.
func (r *Row) WriteCrashes() *wire.DBSet { return r.set(r.State, r.Tries, r.Error, r.Next) }

// ParkAfterCrashes returns the write after which a message is not tried until Retry. To a release that does not count
// crashes, it is a failed message, which that release tries when it starts.
func (r *Row) ParkAfterCrashes() *wire.DBSet {
	return r.set(Failed, r.Tries+1, crashes.Parked, Latest.Truncate(time.Second))
}

// ParkedAfterCrashes reports whether the message is in the state that ParkAfterCrashes writes.
func (r *Row) ParkedAfterCrashes() bool { return r.Error == crashes.Parked }
