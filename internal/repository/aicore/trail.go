package aicore

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/motion"
)

// MaxRewind is for how long the values of a timed position are kept.
const MaxRewind = 500 * time.Millisecond

// burstTime is within how long two steps count as made at once.
const burstTime = int64(time.Millisecond)

// trail has the recent values of a timed position. It follows the saved value, whoever sets that, so a change that is
// undone leaves no trace. stamp.go gives the values their times, and rewind.go searches them.
type trail struct {
	field *do.Field
	saved sample
	older []sample // ascending by time, and all before saved
	known bool     // saved has been set

	// Clients get only the last of several steps that are made at once, so the others are no part of the path. saved
	// is such a step if another sample follows before this time.
	burstEnds int64

	stamping
}

// sample is one value of a position.
type sample struct {
	at        int64 // 0: it was never stamped
	x, y      float64
	in        do.Location
	teleports uint8
}

// startTrail is called when an object of an AI process gets its Go object.
func (o *Object) startTrail() {
	o.trail = nil
	at, teleports := o.Instance.Stamp()
	if at == nil {
		return
	}
	f := o.Class.Marked(fields.Position)
	if f == nil {
		return
	}

	o.trail = &trail{field: f, stamping: stamping{at: at, teleports: teleports}}
	if o.Values[f.Slot] != nil {
		o.addSample()
	}
}

// isOf reports whether f is the timed position. t may be nil.
func (t *trail) isOf(f *do.Field) bool { return t != nil && t.field.Number == f.Number }

// isIn reports whether a set has the timed position.
func (t *trail) isIn(m fields.Map) bool {
	_, has := m.Get(t.field.Number)
	return has
}

// addOwnSample is addSample for a change that this process saves.
func (o *Object) addOwnSample() {
	o.addSample()
	if a := o.s.running(); a != nil && a.steps && a.Object == o {
		o.trail.burstEnds = o.s.Now() + burstTime
	}
}

// addSample is called when the Go value has become the saved one. It replaces the samples of its time and later.
func (o *Object) addSample() {
	t := o.trail
	var at int64
	if !t.at.IsZero() {
		at = t.at.UnixNano()
	}

	if t.known && at > t.saved.at && o.s.Now() >= t.burstEnds {
		t.makeRoom(o.s.Now())
		t.older = append(t.older, t.saved)
	} else {
		t.older = t.older[:t.countUntil(at-1)]
	}

	t.known = true
	t.burstEnds = 0
	t.saved.at = at
	t.saved.in = o.At
	t.saved.x, t.saved.y, _ = o.Instance.Position(t.field)
	if t.teleports != nil {
		t.saved.teleports = *t.teleports
	}
}

// makeRoom drops the samples that no rewind needs any more, if the next one would need more memory.
func (t *trail) makeRoom(now int64) {
	if len(t.older) < cap(t.older) {
		return
	}

	const spare = 8 // so that not each step moves all samples
	expired := max(0, t.countUntil(now-int64(MaxRewind))-1)
	t.older = slices.Grow(slices.Delete(t.older, 0, expired), spare)
}

// countUntil returns how many of the older samples are not after a time.
func (t *trail) countUntil(at int64) int {
	n := len(t.older)
	for n > 0 && t.older[n-1].at > at {
		n--
	}
	return n
}

// sampleAt returns where clients draw the object at a time.
func (t *trail) sampleAt(at int64) sample {
	if at >= t.saved.at || len(t.older) == 0 {
		return t.saved
	}
	n := t.countUntil(at)
	if n == 0 {
		return t.older[0]
	}

	a, b := t.older[n-1], t.saved
	if n < len(t.older) {
		b = t.older[n]
	}

	jumps := a.teleports != b.teleports || a.in.Parent != b.in.Parent
	if f := motion.Fraction(time.Duration(at-a.at), time.Duration(b.at-a.at), jumps); f > 0 {
		a.x += (b.x - a.x) * f
		a.y += (b.y - a.y) * f
	}
	return a
}
