package daemon

import (
	"log/slog"
	"slices"
	"sync/atomic"
	"time"
)

// slowPing is the round trip from which the database counts as slow. A write takes 6, or up to 40 if it is refused.
const slowPing = 25 * time.Millisecond

// latency notices a database that answers all pings late. Load delays some of them, so only the fastest of several seconds counts.
type latency struct {
	// Owned by the caller of note.
	recent [20]time.Duration
	next   int

	slow atomic.Int64 // the fastest of recent, or 0 if that is below slowPing
}

// note takes the time of a ping that was answered, and logs when the database has become slow, or quick again.
func (l *latency) note(log *slog.Logger, took time.Duration) {
	l.recent[l.next], l.next = took, (l.next+1)%len(l.recent)
	fastest := slices.Min(l.recent[:])
	if fastest < slowPing {
		fastest = 0
	}
	switch before := l.slow.Swap(int64(fastest)); {
	case before == 0 && fastest != 0:
		log.Warn("cluster: the database answers this daemon slowly: check the network between them", "round_trip", fastest)
	case before != 0 && fastest == 0:
		log.Info("cluster: the database answers quickly again")
	}
}
