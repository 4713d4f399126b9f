package repository

import (
	"bytes"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// With the word idle, the steps that an owner leaves unused are made with an input of zero values, instead of being lost. They count against
// the rate like the others. They have no numbers, so for a predictor they are like any other change that the server makes.
//
// An object rests once such a step has changed nothing. It then has no timer, until one of its fields changes.

// idling is the state of an object's steps without input.
type idling struct {
	input  []byte // of zero values
	on     bool   // no input has come since the last such step
	before []byte // the predicted field before that step, while nothing is known to have changed since; else empty
	rests  bool   // the step is known to have changed nothing
	timer  *Timer
}

// idleLag is how far steps without input stay behind the clock. It leaves room for the jitter of the inputs that follow.
const idleLag = int64(InputBurst) / 2

// burst returns for how long unused steps are saved up. Inputs that follow steps without input begin idleLag behind, and may be as late as
// any others.
func (x *inputs) burst() int64 {
	if x.idle != nil {
		return int64(InputBurst) + idleLag
	}
	return int64(InputBurst)
}

// idleAt returns when the next step without input is due. The first one waits for as long as inputs may be late, but not until steps are
// lost: a player could then slow a fall by sending few inputs.
func (x *inputs) idleAt() int64 {
	if x.idle.on {
		return x.next + idleLag
	}
	return min(max(x.next, x.usedAt)+int64(InputBurst), x.next+x.burst())
}

// idles reports whether the object makes steps without input, and does not rest.
func (o *Object) idles() bool {
	x := o.inputs
	if x.idle == nil {
		input, ok := o.Instance.IdleInput()
		if !ok {
			return false
		}
		x.idle = &idling{input: input, on: x.usedAt == 0}
	}
	if len(x.idle.before) == 0 {
		return true
	}
	_, f := o.Class.Inputs()
	if now, _ := o.Instance.Value(f.Number); sameButTimes(f, x.idle.before, now) {
		x.idle.rests = true
		return false
	}
	o.wake()
	return true
}

// wake ends the object's rest. The steps that it has slept through are not made up for.
func (o *Object) wake() {
	x := o.inputs
	if x.idle == nil {
		return
	}
	if x.idle.rests {
		x.next = max(x.next, o.s.now-idleLag)
	}
	x.idle.before, x.idle.rests = x.idle.before[:0], false
}

// stir is told of each field that changes. Whether the predicted field has changed in more than its timestamps is seen later.
func (o *Object) stir(f *do.Field) {
	if x := o.inputs; x == nil || x.idle == nil || len(x.idle.before) == 0 || f.Keywords.Has(fields.Input) {
		return
	}
	if !f.Keywords.Has(fields.Predicted) {
		o.wake()
	}
	o.s.Scheduler.Enqueue(o.inputs.schedule)
}

// takeIdle returns the input for a step without one, if that is due.
func (o *Object) takeIdle() (arg []byte, ok bool) {
	x := o.inputs
	if !o.idles() || x.idleAt() > o.s.now {
		return nil, false
	}
	o.recoverPosition()
	x.next, x.idle.on = max(x.next, o.s.now-x.burst())+o.inputPeriod(), true
	o.rest()
	return x.idle.input, true
}

// rest lets the object rest until it changes.
func (o *Object) rest() {
	_, f := o.Class.Inputs()
	now, _ := o.Instance.Value(f.Number)
	o.inputs.idle.before = append(o.inputs.idle.before[:0], now...)
}

// scheduleIdle reports whether a step without input is due. If one will be, it has scheduleInput called then.
func (o *Object) scheduleIdle() (due bool) {
	x := o.inputs
	if !o.idles() {
		return false
	}
	at := x.idleAt()
	if at > o.s.now && x.idle.timer == nil {
		x.idle.timer = o.s.Timers.Add(at, 0, func() {
			x.idle.timer = nil
			o.scheduleInput()
		})
	}
	return at <= o.s.now
}

// sameButTimes compares two values of a predicted field, except for their timestamps, which games set in each step.
func sameButTimes(f *do.Field, a, b []byte) bool {
	_, a, _ = fields.ReadArrayHeader(a)
	_, b, _ = fields.ReadArrayHeader(b)
	for _, m := range f.Type.Members() {
		i, _ := fields.Skip(a)
		j, _ := fields.Skip(b)
		if m.Type.Kind() != fields.KindTime && !bytes.Equal(a[:i], b[:j]) {
			return false
		}
		a, b = a[i:], b[j:]
	}
	return true
}
