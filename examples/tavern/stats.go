package tavern

import (
	"fmt"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/client"
)

// Stats count what a bot has done so far. They can be read while the bot plays.
type Stats struct {
	Updates     atomic.Uint64 // positions sent, moves included
	ZoneChanges atomic.Uint64
	Houses      atomic.Uint64 // taverns entered
	Says        atomic.Uint64
	Buys        atomic.Uint64
	Trades      atomic.Uint64 // mugs bought of others

	Logins    atomic.Uint64 // sessions that got as far as an avatar on the street
	Relogins  atomic.Uint64 // those of them that came back after a logout
	Failures  atomic.Uint64 // sessions that ended otherwise than by a logout
	CallsOK   atomic.Uint64
	CallsFail atomic.Uint64 // those that should have gone well

	InterestsOpened atomic.Uint64 // operations on interests: adding, altering, removing
	InterestsDone   atomic.Uint64 // completed without error
	InterestsFailed atomic.Uint64

	ViewSum  atomic.Uint64 // objects in view, summed over ViewTaken samples, one with each step
	ViewSeen atomic.Uint64

	Latency Histogram // from the moment when another bot meant to send a position, to its handler here
	Clock   Histogram // distance between the synchronised clock and this machine's, which is the server's in a demo

	past client.Traffic // of sessions that have ended; owned by Run
	// Sums over all sessions, with those of the one that lives.
	deliveries, datagramsIn, datagramsOut, bytesIn, entered, left, stale atomic.Uint64
}

// Deliveries returns the number of updates and events of others that were received.
func (s *Stats) Deliveries() uint64 { return s.deliveries.Load() }

// Datagrams returns the numbers of datagrams received and sent.
func (s *Stats) Datagrams() (in, out uint64) { return s.datagramsIn.Load(), s.datagramsOut.Load() }

// BytesIn returns the bytes received, on the stream and by datagram.
func (s *Stats) BytesIn() uint64 { return s.bytesIn.Load() }

// Entered and left are how often an object came into view and went.
func (s *Stats) Entered() (entered, left uint64) { return s.entered.Load(), s.left.Load() }

// Stale returns the number of positions that came after a newer one and were dropped.
func (s *Stats) Stale() uint64 { return s.stale.Load() }

// traffic publishes the sums with what the living session has had.
func (s *Stats) traffic(t client.Traffic) {
	s.deliveries.Store(s.past.Updates + t.Updates)
	s.datagramsIn.Store(s.past.DatagramsIn + t.DatagramsIn)
	s.datagramsOut.Store(s.past.DatagramsOut + t.DatagramsOut)
	s.bytesIn.Store(s.past.BytesIn + t.BytesIn)
	s.entered.Store(s.past.Entered + t.Entered)
	s.left.Store(s.past.Left + t.Left)
	s.stale.Store(s.past.Stale + t.Stale)
}

// ended adds a session that has ended to the sums.
func (s *Stats) ended(t client.Traffic) {
	s.past.Updates += t.Updates
	s.past.DatagramsIn += t.DatagramsIn
	s.past.DatagramsOut += t.DatagramsOut
	s.past.BytesIn += t.BytesIn
	s.past.Entered += t.Entered
	s.past.Left += t.Left
	s.past.Stale += t.Stale
	s.traffic(client.Traffic{})
}

// String returns one line for people.
func (s *Stats) String() string {
	in, out := s.Datagrams()
	return fmt.Sprintf("%d logins (%d returns, %d failures), %d updates, %d deliveries, %d zone changes, %d houses, %d says, %d buys, %d trades, "+
		"calls %d+%d, interests %d of %d (%d failed), datagrams %d in %d out, p50 %v p99 %v",
		s.Logins.Load(), s.Relogins.Load(), s.Failures.Load(), s.Updates.Load(), s.Deliveries(), s.ZoneChanges.Load(),
		s.Houses.Load(), s.Says.Load(), s.Buys.Load(), s.Trades.Load(), s.CallsOK.Load(), s.CallsFail.Load(), s.InterestsDone.Load(), s.InterestsOpened.Load(),
		s.InterestsFailed.Load(), in, out, s.Latency.Quantile(0.5), s.Latency.Quantile(0.99))
}

// Histogram counts durations in buckets whose width is at most 1/64 of their value, from a microsecond to two minutes. Longer
// durations count as the longest one. The zero value is ready. It is safe for concurrent use.
type Histogram struct {
	buckets [buckets]atomic.Uint64
	most    atomic.Int64 // the longest duration
}

const (
	fine    = 64 // buckets in each power of two
	buckets = fine * 22
)

// Add counts d. A negative duration, due to different clocks, counts as zero.
func (h *Histogram) Add(d time.Duration) {
	h.buckets[bucketOf(d)].Add(1)
	h.reach(int64(d))
}

func (h *Histogram) reach(d int64) {
	for most := h.most.Load(); d > most && !h.most.CompareAndSwap(most, d); most = h.most.Load() {
	}
}

// bucketOf returns the bucket of a duration: one for each microsecond below 128 us, and 64 for each power of two above.
func bucketOf(d time.Duration) int {
	us := uint64(max(d, 0) / time.Microsecond)
	shift := max(bits.Len64(us)-7, 0)
	return min(shift*fine+int(us>>shift), buckets-1)
}

// top is the longest duration of a bucket.
func top(i int) time.Duration {
	shift := max(i/fine-1, 0)
	low := uint64(i-shift*fine) << shift
	return time.Duration(low+1<<shift-1) * time.Microsecond
}

// Merge adds the counts of another histogram.
func (h *Histogram) Merge(o *Histogram) {
	h.reach(o.most.Load())
	for i := range o.buckets {
		if n := o.buckets[i].Load(); n > 0 {
			h.buckets[i].Add(n)
		}
	}
}

// Count returns the number of durations.
func (h *Histogram) Count() uint64 {
	var n uint64
	for i := range h.buckets {
		n += h.buckets[i].Load()
	}
	return n
}

// Quantile returns the duration that the share q (0 to 1) of all durations does not exceed, or 0 without any. For 1 it is the longest.
func (h *Histogram) Quantile(q float64) time.Duration {
	all, most := h.Count(), time.Duration(h.most.Load())
	if all == 0 {
		return 0
	}
	want := max(uint64(q*float64(all)+0.999999), 1)
	var n uint64
	for i := range buckets - 1 {
		if n += h.buckets[i].Load(); n >= want {
			return min(top(i), most)
		}
	}
	return most
}

// Subtract removes the counts of an earlier copy of h. What remains came later.
func (h *Histogram) Subtract(earlier *Histogram) {
	for i := range earlier.buckets {
		if n := earlier.buckets[i].Load(); n > 0 {
			h.buckets[i].Add(-n)
		}
	}
}
