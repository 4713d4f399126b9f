package sqldb

import (
	"context"
	"time"
)

// erasingShare is the part of its context's time after which EraseLedger pauses. The rest is for a slow transaction.
const erasingShare = 6

// pauseTime returns when work that can be repeated should return, or zero if ctx has no deadline.
func pauseTime(ctx context.Context) time.Time {
	deadline, limited := ctx.Deadline()
	if !limited {
		return time.Time{}
	}
	return time.Now().Add(time.Until(deadline) / erasingShare)
}
