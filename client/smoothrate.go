package client

import "time"

// How a Smoother follows the rate of its samples. The other client libraries have the same numbers.
const (
	// maxInterval is a second, which a budget may leave between two samples, and some jitter.
	maxInterval = 1250 * time.Millisecond
	// brakesFrom is the interval from which an object slows down before it halts. Its next rate may be a rare one.
	brakesFrom = 80 * time.Millisecond
	// pauseIntervals is after how many intervals without a sample an object has stood still. Fewer may have been lost.
	pauseIntervals = 4
	// averagedGaps is how slowly the interval follows the gaps between samples, so that one loss changes little.
	averagedGaps = 4
	// sparseFrom is how many samples in a row must be rare or late before silence no longer means a stop.
	sparseFrom = 2
	// maxSparse lets a distant object have a few early samples, as at a change of cell.
	maxSparse = 6
	// While the lag changes, the object is slower or faster by a fraction between minSlew and maxSlew.
	minSlew = 0.05
	maxSlew = 0.4
)

// sampleRate is what a Smoother knows about the rate of its samples.
type sampleRate struct {
	interval time.Duration // the average gap between two samples
	target   time.Duration // the lag that this interval needs. Samples are rare if it is above 0
	lag      time.Duration
	drawn    time.Time // the argument of the last At
	stalled  bool      // the object had come to a halt when the newest sample came
	sparse   int       // rises with each sample that is rare or late, and falls with each other one
}

// glide hides a correction. Between start and end, it fades from the line that the object was on to the true path.
type glide[V any] struct {
	start, end time.Time
	from, to   V
}

func (r *sampleRate) rareInterval() time.Duration {
	if r.target == 0 {
		return 0
	}
	return r.interval
}

// isPause reports whether a gap between two samples is so long that the object has stood still.
func (r *sampleRate) isPause(gap time.Duration) bool {
	return gap > max(maxInterval, pauseIntervals*r.rareInterval())
}

// advance moves the lag towards its target, the faster the further it is off.
func (r *sampleRate) advance(now time.Time) {
	if r.drawn.Sub(now) > maxInterval { // the clock was wrong, so the samples only seemed late
		r.sparse = 0
	}

	if off := r.target - r.lag; off != 0 && now.After(r.drawn) {
		slew := min(max(off.Abs().Seconds(), minSlew), maxSlew)
		limit := time.Duration(slew * float64(now.Sub(r.drawn)))
		r.lag += min(max(off, -limit), limit)
	}
	r.drawn = now
}

// Lag returns how much later than Delay the object is shown, because its samples are rare. It approaches twice their
// interval less 1.5 times Delay, which bridges a lost sample. It is 0 without Adaptive.
func (s *Smoother[V]) Lag() time.Duration { return s.rate.lag }

// shownTime returns the time whose position the last At has shown.
func (s *Smoother[V]) shownTime() time.Time {
	return s.rate.drawn.Add(-orDefault(s.Delay) - s.rate.lag)
}

// coast returns for how long the object moves on after its newest sample. The distance is always the same. The rarer
// its samples are, the earlier it slows down, so that it is still moving when the one after a lost one comes.
func (s *Smoother[V]) coast() time.Duration {
	switch {
	case len(s.samples) == 1, s.Ahead == 0 && s.rate.sparse < sparseFrom:
		return 0
	case s.rate.target > 0:
		return 2 * orDefault(s.Ahead)
	case s.rate.interval > brakesFrom:
		return orDefault(s.Ahead) * 3 / 2
	}
	return orDefault(s.Ahead)
}

// ahead returns how far beyond its newest sample the object is shown, when that sample is late old.
func (s *Smoother[V]) ahead(late time.Duration) time.Duration {
	coast := s.coast()
	limit := min(coast, orDefault(s.Ahead))
	if late >= coast {
		return max(0, min(limit, s.still()+limit-late)) // it waits, and comes back
	}

	if braked := float64(late - (2*limit - coast)); braked > 0 {
		return late - time.Duration(braked*braked/float64(4*(coast-limit)))
	}
	return late
}

// countSparse notes whether a sample of the time at, which is about to become the newest, is rare or late.
func (s *Smoother[V]) countSparse(at time.Time) {
	r := &s.rate
	newest := s.samples[len(s.samples)-1].at
	gap := at.Sub(newest)
	rare := gap > s.step()*3/4 || (s.Adaptive && gap > brakesFrom)
	late := r.drawn.Sub(newest) > orDefault(s.Delay)

	switch {
	case r.isPause(gap):
		r.sparse = 0
	case rare || late:
		r.sparse = min(r.sparse+1, maxSparse)
	default:
		r.sparse = max(r.sparse-1, 0)
	}
}

// follow adapts to a sample of the time at, which is about to become the newest.
func (s *Smoother[V]) follow(at time.Time) {
	r := &s.rate
	newest := s.samples[len(s.samples)-1].at
	late := max(0, s.shownTime().Sub(newest))
	gap := at.Sub(newest)
	stalled := late > s.coast() && late < gap+maxInterval // or else the sample itself is long overdue

	// A gap that has halted the object is either a new rate or a short stop. It counts as the rate until the next gap
	// tells which.
	interval := r.interval
	if !r.isPause(gap) {
		gap = min(gap, maxInterval)
		if stalled || r.stalled {
			interval = gap
		} else {
			interval += (gap - interval) / averagedGaps
		}
	}

	var target time.Duration
	if delay := orDefault(s.Delay); delay > 0 && interval > s.step()*3/4 {
		target = 2*interval - delay*3/2
	}

	switch {
	case r.stalled && target == 0 && r.lag > 0: // it was a stop
		s.startGlide(late, smoothTime)
		r.lag = 0
	case late > 0:
		s.startGlide(late, 2*min(late, smoothTime/2))
		if stalled && target > r.lag {
			r.lag += min(late-s.ahead(late), target-r.lag) // it goes on from where it has waited
		}
	}
	r.interval, r.target, r.stalled = interval, target, stalled
}

// startGlide starts a glide of at least the given length, from where the object was shown last.
func (s *Smoother[V]) startGlide(late, length time.Duration) {
	now := s.rate.drawn
	length = min(max(length, s.glide.end.Sub(now)), smoothTime)

	from, _, _ := s.At(now)
	to := from
	if last := len(s.samples) - 1; late > 0 && late < s.coast() {
		to = s.between(last-1, s.samples[last].at.Add(s.ahead(late)+length))
	}
	s.glide = glide[V]{start: now, end: now.Add(length), from: from, to: to}
}
