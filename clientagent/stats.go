package clientagent

import (
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/wire"
)

// Stats counts what a State has done since it was created.
type Stats struct {
	SessionsOpened, SessionsClosed uint64
	Sessions, Objects, Places      int
	Left                           Left     // while the agent drains
	Ejects                         []Ejects // by reason, in the order in which the reasons first occurred
	FramesIn, BytesIn, BytesOut    uint64
	DatagramsIn, DatagramsOut      uint64
	DatagramsDropped               uint64 // stale, or about objects that the client does not know
	Updates, Deliveries, Repeats   uint64
	Enters, Leaves                 uint64
	InterestsOpened, InterestsDone uint64
	OpeningTimeouts                uint64
	Away, Returns                  uint64 // how often a session lost its connection, and its client came back
	Adopted                        uint64 // sessions that were taken over from dead agents
	Pauses                         uint64 // how often a session was paused because its client did not read
	Missed                         uint64 // events that paused sessions did not get
	Gaps, Repairs                  uint64 // lost messages that were noticed
	Refused, Calls                 uint64
	CallsUnknown                   uint64 // calls that were answered with CodeUnknown
	AliasesReused                  uint64
	Panics                         uint64 // panics while a client's frame was decoded or checked
	LastPanic                      string

	// Unreachable says that sessions have moved away because their clients did not reach this agent, and that no client has since.
	Unreachable bool
}

// Ejects is the number of sessions that ended for one reason.
type Ejects struct {
	Reason wire.Reason
	Count  uint64
}

// eject counts an ended session.
func (s *Stats) eject(r wire.Reason) {
	for i := range s.Ejects {
		if s.Ejects[i].Reason == r {
			s.Ejects[i].Count++
			return
		}
	}
	s.Ejects = append(s.Ejects, Ejects{r, 1})
}

// Stats returns a copy of the counters.
func (s *State) Stats() Stats {
	c := s.stats
	c.Ejects = append([]Ejects(nil), c.Ejects...)
	c.Sessions, c.Objects, c.Places = len(s.sessions.byID), len(s.objects.byID), len(s.views.places)
	c.Left, c.Unreachable = s.left(), s.moving.unreachable()
	c.AliasesReused = s.objects.aliases.reused
	return c
}

// Histogram counts durations in buckets whose bounds double. Bucket i counts durations below 2^i microseconds, and the
// last bucket all longer ones. It is safe for concurrent use.
type Histogram struct {
	buckets [24]atomic.Uint64
	sum     atomic.Int64 // nanoseconds
}

// Observe counts d.
func (h *Histogram) Observe(d time.Duration) {
	i := bits.Len64(uint64(max(d, 0).Microseconds()))
	h.buckets[min(i, len(h.buckets)-1)].Add(1)
	h.sum.Add(int64(d))
}

// Bucket is the number of durations below Bound that are in no smaller bucket.
type Bucket struct {
	Bound time.Duration
	Count uint64
}

// Snapshot returns the buckets and the sum of all durations.
func (h *Histogram) Snapshot() (buckets []Bucket, sum time.Duration) {
	for i := range h.buckets {
		buckets = append(buckets, Bucket{time.Duration(1<<i) * time.Microsecond, h.buckets[i].Load()})
	}
	return buckets, time.Duration(h.sum.Load())
}
