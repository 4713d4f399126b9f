package ai

import (
	"slices"
	"time"
)

// MaxRewind is how far a [History] looks back.
const MaxRewind = 500 * time.Millisecond

// History remembers the recent values of a moving object, for lag compensation: a shot is judged by where its target was on the shooter's
// screen. Add each value with the timestamp that clients give to their smoother. At then interpolates as a smoother does. See
// docs/games/prediction.md.
//
// The zero value is ready to use. A History is in the memory of one process: after a change of AI it begins again.
type History[V any] struct {
	// Between is the value at f, 0 to 1, on the way from a to b. Without it At returns the last value before the time.
	Between func(a, b V, f float64) V

	samples []past[V] // ascending by time
}

type past[V any] struct {
	at time.Time
	v  V
}

// As for client.Smoother: an object without a sample for stoodAfter has stood still until lastStep before the next one.
const (
	stoodAfter = time.Second
	lastStep   = 200 * time.Millisecond
)

// Add records the value at a time. It replaces those of that time and later.
func (h *History[V]) Add(at time.Time, v V) {
	h.samples = append(h.samples[:h.search(at)], past[V]{at, v})
	// One sample before the oldest time that can be asked for stays.
	h.samples = slices.Delete(h.samples, 0, max(0, h.search(at.Add(-MaxRewind))-1))
}

// At returns the value at the time seen. A client chooses that, so it counts as at most MaxRewind before now, and not after now. Before
// the first value it returns that one, and after the last value the last. Without any, ok is false.
func (h *History[V]) At(seen, now time.Time) (v V, ok bool) {
	if len(h.samples) == 0 {
		return v, false
	}
	seen = now.Add(-min(max(now.Sub(seen), 0), MaxRewind))
	i := h.search(seen)
	if i == 0 || i == len(h.samples) {
		return h.samples[max(0, i-1)].v, true
	}
	a, b := h.samples[i-1], h.samples[i]
	if b.at.Sub(a.at) > stoodAfter {
		a.at = b.at.Add(-lastStep)
	}
	switch {
	case b.at.Equal(seen):
		return b.v, true
	case h.Between == nil || seen.Before(a.at):
		return a.v, true
	}
	return h.Between(a.v, b.v, float64(seen.Sub(a.at))/float64(b.at.Sub(a.at))), true
}

// search returns the index of the first sample that is not before t.
func (h *History[V]) search(t time.Time) int {
	i, _ := slices.BinarySearchFunc(h.samples, t, func(x past[V], t time.Time) int { return x.at.Compare(t) })
	return i
}
