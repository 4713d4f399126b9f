package tavern

import (
	"math/bits"
	"sync/atomic"
	"time"
)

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
