package client

import (
	"slices"
	"time"
)

// Smoother interpolates the position of a moving object between the samples that were received. Samples have the time of
// their position by the synchronised clock (Repository.Now). The object is shown a little late, so that there is nearly
// always a sample on either side. Late, repeated and reordered samples do no harm. V is the game's own type for a position.
//
// Without a sample for five times Delay, the object stands still at its last position. A game that sends positions only when
// they change should send the last one once more, with the time of then. Otherwise the object is shown to move on for a
// moment, and to come back.
//
// The zero value needs Between; the other members have defaults. A Smoother has one owner.
type Smoother[V any] struct {
	// Between is the place at f, 0 to 1, on the way from a to b; up to 1 + Ahead over the time between them when the next
	// sample is late.
	Between func(a, b V, f float64) V
	// Delay is how late the object is shown. Default 200 ms.
	Delay time.Duration
	// Ahead is for how long the object goes on as before when no sample comes. Default 200 ms; below 0: it stands.
	Ahead time.Duration
	// Future is how far in the future a sample's time may lie. Beyond it one of the clocks is wrong: the sample is
	// dropped, and Resync asks for a new look at the clock. Default 200 ms.
	Future time.Duration

	samples []sample[V] // ascending by time
	entered bool        // the only one is a snapshot
	dropped bool        // one was in the future
	synced  time.Time   // when Resync was true last
}

type sample[V any] struct {
	at time.Time
	v  V
}

// Limits of a Smoother.
const (
	maxSamples   = 32
	smoothTime   = 200 * time.Millisecond
	resyncPause  = 15 * time.Second
	oldestSample = 5 * time.Minute
)

func orDefault(d time.Duration) time.Duration {
	if d == 0 {
		return smoothTime
	}
	return max(d, 0)
}

// Set puts the object to a position where it stands: an entry has a snapshot, and not a movement.
func (s *Smoother[V]) Set(at time.Time, v V) {
	s.samples, s.entered = append(s.samples[:0], sample[V]{at, v}), true
}

// step is the least duration of a movement of which only the end is known.
func (s *Smoother[V]) step() time.Duration { return max(orDefault(s.Delay), smoothTime) }

// still is how long the object moves on without a sample.
func (s *Smoother[V]) still() time.Duration { return 5 * s.step() }

// Add adds a sample. now is the synchronised time. It returns false if the sample is too old, too far in the future, or
// known. One with the time of the newest sample replaces its value: inputs that were held up are used at the same time.
func (s *Smoother[V]) Add(at, now time.Time, v V) bool {
	if at.Sub(now) > orDefault(s.Future) {
		s.dropped = true
		return false
	}
	if now.Sub(at) > oldestSample {
		return false
	}
	if s.entered && !at.After(s.samples[0].at) {
		s.samples[0].at = at.Add(-s.step()) // a snapshot has the time of its arrival, and later samples are newer
	}
	s.entered = false
	i, known := slices.BinarySearchFunc(s.samples, at, func(x sample[V], at time.Time) int { return x.at.Compare(at) })
	if known && i == len(s.samples)-1 {
		s.samples[i].v = v
	}
	if known || i == 0 && len(s.samples) > 1 {
		return false // it is too old to be needed
	}
	s.samples = slices.Insert(s.samples, i, sample[V]{at, v})
	if len(s.samples) > maxSamples {
		s.samples = slices.Delete(s.samples, 0, len(s.samples)-maxSamples)
	}
	return true
}

// At returns the position to show at now, and whether the object is moving. Before the first sample ok is false.
func (s *Smoother[V]) At(now time.Time) (v V, moving, ok bool) {
	if len(s.samples) == 0 {
		return v, false, false
	}
	t := now.Add(-orDefault(s.Delay))
	next, _ := slices.BinarySearchFunc(s.samples, t, func(x sample[V], t time.Time) int { return x.at.Compare(t) })
	if next > 1 {
		// Of the past samples only the newest two are needed: they give the direction.
		s.samples = slices.Delete(s.samples, 0, min(next, len(s.samples)-1)-1)
		next, _ = slices.BinarySearchFunc(s.samples, t, func(x sample[V], t time.Time) int { return x.at.Compare(t) })
	}
	switch {
	case next == 0:
		return s.samples[0].v, false, true
	case next < len(s.samples):
		return s.between(next-1, t), true, true
	case len(s.samples) == 1:
		return s.samples[0].v, false, true
	}
	last := s.samples[len(s.samples)-1]
	late, ahead, still := t.Sub(last.at), orDefault(s.Ahead), s.still()
	switch way := len(s.samples) - 2; {
	case late < ahead:
		return s.between(way, t), true, true
	case late < still:
		return s.between(way, last.at.Add(ahead)), false, true
	case late < still+ahead:
		return s.between(way, last.at.Add(still+ahead-late)), true, true // back
	}
	return last.v, false, true
}

// between returns the position at t on the line through samples i and i+1.
func (s *Smoother[V]) between(i int, t time.Time) V {
	a, b := s.samples[i], s.samples[i+1]
	if b.at.Sub(a.at) > s.still() {
		a.at = b.at.Add(-s.step()) // it stood still until then
	}
	return s.Between(a.v, b.v, max(0, float64(t.Sub(a.at))/float64(b.at.Sub(a.at))))
}

// Resync reports whether samples came from the future, which means that a clock is wrong. It returns true at most once in 15
// s.
func (s *Smoother[V]) Resync(now time.Time) bool {
	if !s.dropped || now.Sub(s.synced) < resyncPause {
		return false
	}
	s.dropped, s.synced = false, now
	return true
}
