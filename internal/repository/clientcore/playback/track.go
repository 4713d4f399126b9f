package playback

import "slices"

const (
	// After a gap of more than pause, an object has stood still until firstStep before its next sample.
	pause     = 250
	firstStep = 50
	// Samples are rare if the server tells an interval. One that tells none leaves it to the client, which takes three
	// gaps in a row between rareFrom and rareTo for that. Their lag is rareLag intervals.
	rareFrom = 240
	rareTo   = 1250
	rareLag  = 1.5
	// After a gap of more than rarePause intervals, the object has stood still. A lost sample leaves a shorter one.
	rarePause = 2.5
	// boarding is what a change of parent adds to Teleports.
	boarding = 16
	// parentSlack and three round trips are how long a new parent and its first position wait for each other.
	parentSlack = 200
	maxSamples  = 256
)

// Unmarked is the Teleports of a position without such a member.
const Unmarked = -1

// Untold is the Interval of a track whose server tells none.
const Untold = -1

// Sample is a position as the server has sent it.
type Sample struct {
	At        float64 // 0: unknown
	Teleports int
	Value     any
	Steered   bool   // the position is predicted
	Input     uint32 // if so, the number of its last input
}

// Between returns the value at f, from 0 to 1, on the way from a to b.
type Between func(a, b any, f float64) any

// point is a sample on a track.
type point struct {
	Sample
	parent any
	orphan bool    // its parent has not arrived yet, so it is not drawn. Only orphans follow an orphan
	rare   float64 // how long the step to it has taken, if it is rare; else 0
}

// Track is the path of one object during one stay in the view.
type Track struct {
	Key      int
	Interval float64 // as the server tells it: 0 unless samples are rare, or Untold. The caller keeps it current
	Data     any     // the caller's

	samples []point // ascending by At; the first is no orphan. Empty while there is only a flight
	gaps    [3]float64
	lag     float64 // how much later than the others it is drawn; negative for the player's own projectile
	parent  any     // the last that the server has named
	changed float64 // the local time at which parent changed, or orphans began
	ahead   int     // 1: a position has announced a parent that has not come; -1: a parent has come without one
	flight  *flight // nil once the server's path alone counts
	left    bool    // the object has left
	ended   bool    // and that was drawn
}

func (t *Track) newest() *point { return &t.samples[len(t.samples)-1] }

// measured returns the time between samples without losses and stops, or 0 if that is unknown.
func (t *Track) measured() float64 { return slices.Min(t.gaps[:]) }

// rareInterval returns the time between samples if they are rare, and else 0.
func (t *Track) rareInterval() float64 {
	switch {
	case t.Interval != Untold:
		return t.Interval
	case t.measured() > rareFrom:
		return t.measured()
	}
	return 0
}

// rareStep returns how much of a gap the step after it has taken, or 0 unless samples are rare.
func (t *Track) rareStep(gap float64) float64 {
	if t.rareInterval() == 0 || (t.Interval != Untold && gap > rarePause*t.Interval) {
		return t.rareInterval()
	}
	return gap
}

func (t *Track) add(c Clock, now float64, s Sample) {
	t.endWait(c)
	last := *t.newest()
	next := point{Sample: s, parent: last.parent, orphan: last.orphan, rare: last.rare}
	next.At = max(s.At, last.At)

	jumps := (s.Teleports - last.Teleports) & 0xff
	if jumps > 0 {
		next.parent = t.parent
	}
	if jumps >= boarding {
		t.ahead = min(t.ahead+1, 1)
	}
	if jumps >= boarding && t.parent == last.parent {
		next.orphan = true
		t.changed = c.Local
	}

	stepped := next.At > last.At && jumps == 0
	if stepped {
		t.noteGap(next.At-last.At, t.Interval != Untold || (s.Steered && s.Input-last.Input <= 1))
		next.rare = t.rareStep(next.At - last.At)
	}
	if now-t.lag > last.At && t.lag >= 0 { // it stands at its last sample, so a change of its lag does not show
		t.lag = min(t.lag, t.wantedLag())
		if stepped && next.rare > 0 {
			t.lag = max(t.lag, now-(next.At-next.rare))
		}
	}

	if next.At == last.At && next.orphan == last.orphan {
		*t.newest() = next
	} else {
		t.samples = append(t.samples, next)
	}
	for len(t.samples) > 2 && !t.samples[1].orphan && (len(t.samples) > maxSamples || t.samples[1].At < now-t.lag) {
		t.samples = t.samples[1:]
	}
}

// noteGap takes in the time between two samples. certain says that a long gap is no sign of rare samples: the server
// would tell that, or no input between the two is missing.
func (t *Track) noteGap(gap float64, certain bool) {
	if (certain && gap > rareFrom) || gap > max(rareTo, rarePause*min(t.measured(), rareTo)) {
		gap = 0
	}
	t.gaps = [3]float64{t.gaps[1], t.gaps[2], gap}
}

func (t *Track) wantedLag() float64 { return rareLag * t.rareInterval() }

// Move takes in the object's parent, which travels apart from its positions.
func (t *Track) Move(c Clock, parent any) {
	if parent == t.parent {
		return
	}

	t.parent = parent
	t.changed = c.Local
	t.ahead = max(t.ahead-1, -1)
	if t.ahead == 0 || t.newest().orphan || t.newest().Teleports == Unmarked {
		t.adopt()
	}
}

// adopt gives the present parent to the newest sample and all orphans.
func (t *Track) adopt() {
	t.newest().parent = t.parent
	for i := len(t.samples) - 1; t.samples[i].orphan; i-- {
		t.samples[i].parent = t.parent
		t.samples[i].orphan = false
	}
}

func (t *Track) endWait(c Clock) {
	if c.Local-t.changed > 3*c.RoundTrip+parentSlack {
		t.adopt()
	}
}

// Parent returns the parent of the newest position. ok is false while that is unknown.
func (t *Track) Parent() (parent any, ok bool) { return t.newest().parent, !t.newest().orphan }

func (t *Track) advance(c Clock, now, elapsed float64) {
	if t.fliesAlone() {
		t.flyAlone(c)
		return
	}

	t.endWait(c)
	if f := t.flight; f == nil || !f.Leads {
		t.lag += min(max(t.wantedLag()-t.lag, -elapsed), elapsed/2)
	}
	if t.flight != nil {
		t.merge(now, elapsed)
	}
}

// At returns what to draw in the frame whose time is now.
func (t *Track) At(now float64, between Between) (parent, value any) {
	if t.Unmatched() {
		return t.parent, t.flight.Path(t.flight.age)
	}

	parent, value = t.onPath(now-t.lag, between)
	if f := t.flight; f != nil && f.parent == parent {
		value = between(f.Path(f.age), value, f.merged)
	}
	return parent, value
}

// onPath follows the rule by which the server rewinds, except between rare samples.
func (t *Track) onPath(at float64, between Between) (parent, value any) {
	i := len(t.samples) - 1
	for i > 0 && (t.samples[i].At > at || t.samples[i].orphan) {
		i--
	}
	a := t.samples[i]
	if i == len(t.samples)-1 {
		return a.parent, a.Value
	}

	b := t.samples[i+1]
	start := a.At
	if b.rare > 0 {
		start = b.At - b.rare
	} else if b.At-a.At > pause {
		start = b.At - firstStep
	}
	if at <= start || b.orphan || a.Teleports != b.Teleports || a.parent != b.parent {
		return a.parent, a.Value
	}
	return a.parent, between(a.Value, b.Value, (at-start)/(b.At-start))
}
