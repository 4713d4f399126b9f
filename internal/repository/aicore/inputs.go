package aicore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// The inputs that an object's AI still has to use are those in its input field that come after the number in its predicted field. Both
// are in the State, so another AI continues from there. The predicted field is set by compare-and-set (do.Class.Had), together with all
// else that the input causes. So of two AIs that use the same input, one is refused, and so are the writes that follow a refused one.

// InputBurst is for how long an unused rate is saved up, so that inputs which the network has held up can catch up.
const InputBurst = 500 * time.Millisecond

// playerInputs runs the game's handler for the inputs of players, no faster than their rate.
type playerInputs struct {
	*env
	link     *clusterLink
	handlers *handlers
	transits *transits

	spare []*inputRun // to be used again
}

// objectInputs is what an AI knows of an object's inputs besides its fields.
type objectInputs struct {
	next int64  // the earliest time for the next input, as in the generic cell rate algorithm
	paid uint32 // the last input that counted against the rate
	owed int    // how many up to that one follow each other; they do not count again if they are undone
	pace pace   // only with a timed position

	usedAt  int64 // when the last input counted against the rate
	offGrid int   // how many steps in a row were undone for leaving the grid

	told toldQueue

	// taken counts the handlers that have taken an input of the owner, and settled those of them that have ended.
	taken, settled uint32
	overdue        uint32 // taken when a logout last stopped waiting for them

	queued bool        // a handler is about to run
	awaits *loop.Gate  // after which a handler that was undone runs again; may be nil, or over
	timer  *loop.Timer // for the next one
	failed bool        // the handler of input number skip has failed
	skip   uint32

	sender do.Channel // of the inputs; zero: they came in an entry, which names the owner
	idle   *idling    // nil: it has made no steps without input

	// What would otherwise be allocated for each input.
	scheduleLater loop.Runnable // calls playerInputs.schedule
	handler       string        // the name of the On method
}

// maxOwed limits inputs.owed.
const maxOwed = 128

// start is called when this side becomes the object's AI. Nothing is saved up then, or a player would gain by each
// change of AI.
func (pi *playerInputs) start(o *Object) {
	if period := o.inputPeriod(); period > 0 {
		if o.inputs == nil {
			f, _ := o.Class.Inputs()
			o.inputs = &objectInputs{
				scheduleLater: loop.Runnable{Step: func() { pi.schedule(o) }}, handler: "On" + f.Name,
			}
		}
		o.inputs.next, o.inputs.owed = max(o.inputs.next, pi.Now()-period), 0
		pi.wake(o)
		pi.Scheduler.Enqueue(o.inputs.scheduleLater)
	}
}

// inputPeriod returns the nanoseconds between two inputs, or 0 if the class has none.
func (o *Object) inputPeriod() int64 {
	if f, _ := o.Class.Inputs(); f != nil {
		return int64(1e9 / f.Rate)
	}
	return 0
}

// dueAt returns from when on an input may be used.
func (x *objectInputs) dueAt(number uint32) int64 {
	if x.paid-number < uint32(x.owed) {
		return 0
	}
	return max(x.next, x.pace.dueAt(number))
}

// step is an input that was taken.
type step struct {
	arg    []byte
	number uint32
	idle   bool // nobody has sent it, and it has no number
}

// take marks the next input as used and returns it, if it is due.
func (pi *playerInputs) take(o *Object) (_ step, ok bool) {
	x := o.inputs
	if x == nil || !o.Runs || pi.transits.of(o) != nil {
		return step{}, false
	}
	number, arg, ok := o.Instance.NextInput()
	if !ok {
		arg, ok = pi.takeIdle(o)
		return step{arg: arg, idle: true}, ok
	}
	at := x.dueAt(number)
	if at > pi.Now() {
		return step{}, false
	}
	if pi.wake(o); x.idle != nil {
		x.idle.on = false
	}
	o.recoverPosition()
	if at != 0 {
		if number != x.paid+1 {
			x.owed = 0
		}
		x.next, x.usedAt = max(x.next, pi.Now()-x.burst())+o.inputPeriod(), pi.Now()
		x.paid, x.owed = number, min(x.owed+1, maxOwed)
		pi.tellQueue(o, number)
	}
	if o.trail != nil {
		o.timeInput(number, at == 0)
	}
	o.Instance.UseInput(number)
	return step{arg: arg, number: number}, true
}

// takeForGame is behind do.Input.Take.
func (pi *playerInputs) takeForGame(o *Object) (arg []byte, ok bool) {
	if a := pi.running(); a != nil && a.tick != nil {
		a.tick.takes = true
	}
	for {
		taken, ok := pi.take(o)
		if !ok {
			return nil, false
		}
		if a, err := pi.CurrentHandler(); err == nil {
			a.involve(o)
		}
		if taken.idle || o.admitsInput(taken.arg) {
			return taken.arg, true
		}
	}
}

// changed is told of each field that gets a value. It reports whether that is the input field, whose handler is not
// about changes.
func (pi *playerInputs) changed(o *Object, f *do.Field) bool {
	if o.inputs != nil && f.Keywords.Any(fields.Input|fields.Predicted) {
		pi.Scheduler.Enqueue(o.inputs.scheduleLater)
	}
	pi.noteSender(o, f, do.Channel{})
	return f.Keywords.Has(fields.Input)
}

// noteSender is told who has set a field. The AI is not told when an object gets another owner, so this is how it knows whose inputs it has.
func (pi *playerInputs) noteSender(o *Object, f *do.Field, from do.Channel) {
	if o.inputs != nil && f.Keywords.Has(fields.Input) {
		o.inputs.sender = from
	}
}

// schedule has the handler of the input field run when the next input is due.
func (pi *playerInputs) schedule(o *Object) {
	x := o.inputs
	f, _ := o.Class.Inputs()
	if x.queued || x.timer != nil || !o.Runs || o.Behaviour == nil {
		return
	}
	if x.awaits.IsClosed() { // another handler would take the same input, and fail like that one
		return
	}
	if pi.Scheduler.Closed.Load() { // the handler would be undone, and its input be due again
		return
	}
	if !o.Behaviour.Handles(f.Number) {
		pi.idles(o) // it notices a change that is taken back before the next Take
		return
	}
	number, _, ok := o.Instance.NextInput()
	if !ok && !pi.scheduleIdle(o) {
		return
	}
	if at := x.dueAt(number); ok && at > pi.Now() {
		pi.scheduleAt(o, at)
		return
	}
	x.queued = true
	pi.handlers.Spawn(&pi.newRun(o).a)
}

// newRun returns a run for the object's next input. It uses the one that has ended last, if there is one.
func (pi *playerInputs) newRun(o *Object) (r *inputRun) {
	if spare := pi.spare; len(spare) > 0 {
		r = spare[len(spare)-1]
		pi.spare = slices.Delete(spare, len(spare)-1, len(spare))
	} else {
		r = new(inputRun)
		r.a.Task = r.run
		r.a.After = r.ended
	}

	*r = inputRun{
		inputs: pi, o: o, a: Handler{What: o.inputs.handler, Object: o, Task: r.a.Task, After: r.a.After, steps: true},
	}
	return r
}

func (pi *playerInputs) scheduleAt(o *Object, at int64) {
	if x := o.inputs; x.timer == nil {
		x.timer = pi.Timers.Add(at, 0, func() {
			x.timer = nil
			pi.schedule(o)
		})
	}
}

// inputRun is one run of the handler of an input field. It takes whichever input is next when it starts.
type inputRun struct {
	inputs  *playerInputs
	a       Handler
	o       *Object
	started bool
	took    bool
	counted bool // in inputs.taken
	step
}

func (r *inputRun) run(ctx context.Context) error {
	o, x := r.o, r.o.inputs
	if !r.started {
		r.started, x.queued = true, false
	} else {
		r.inputs.wake(o) // the run before was undone, which says nothing about rest
	}
	r.inputs.Scheduler.Enqueue(o.inputs.scheduleLater)
	if r.step, r.took = r.inputs.take(o); !r.took {
		return nil
	}
	if r.a.From = (Caller{}); !r.idle {
		if !r.counted {
			r.counted = true
			x.taken++
		}
		if x.failed && x.skip == r.number || !o.admitsInput(r.arg) {
			return nil // it counts as used, without an effect
		}
		r.a.From.Channel = cmp.Or(x.sender, o.Owner)
	}
	f, predicted := o.Class.Inputs()
	if _, err := o.Behaviour.Handle(ctx, o.Instance, f.Number, r.arg); err != nil {
		return err
	}
	if !predicted.Keywords.Has(fields.Position) || o.Gone || o.isDeleting() {
		return nil
	}
	if o.staysInCell() { // the end of the handler saves it
		x.offGrid = 0
		return nil
	}
	err := o.walk()
	if !errors.Is(err, repository.ErrOffGrid) {
		x.offGrid = 0
	} else if x.offGrid++; float64(x.offGrid) > f.Rate {
		r.inputs.Advise(fmt.Sprintf("the steps of a %s keep ending outside of the grid, so each is undone as a whole, "+
			"with any velocity in %s: "+
			"clamp the position in On%s", o.Class, predicted, f.Name))
	}
	return err
}

// ended decides what becomes of an input whose handler was undone.
func (r *inputRun) ended(err error) {
	o, x := r.o, r.o.inputs
	if !r.started {
		x.queued = false
	}
	if r.counted {
		x.settled++
	}
	f, _ := o.Class.Inputs()
	kept := o.Behaviour.TakesContext(f.Number) // the game could keep a context
	if err == nil && !kept && len(r.inputs.spare) < maxFree {
		r.inputs.spare = append(r.inputs.spare, r)
	}
	if err == nil || !o.Runs || errors.Is(err, loop.ErrClosed) {
		return
	}
	if !r.took || errors.Is(err, errStale) || errors.Is(err, wire.CodeLinkLost) {
		r.inputs.wake(o)
		r.inputs.scheduleAt(o, r.inputs.Now()+o.inputPeriod()) // the predicted field will say whether it counted
		return
	}
	if !errors.Is(err, repository.ErrOffGrid) || errors.Is(err, repository.ErrNotFinite) {
		// the edge of the grid is a wall
		r.inputs.Report(r.a.failed(err))
	}
	if r.idle {
		r.inputs.rest(o)
		return
	}
	if x.failed && x.skip == r.number {
		r.inputs.scheduleAt(o, r.inputs.Now()+o.inputPeriod()) // not even its number could be set
		return
	}
	x.failed, x.skip = true, r.number
	r.inputs.Scheduler.Enqueue(o.inputs.scheduleLater)
}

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
	timer  *loop.Timer
}

// idleLag is how far steps without input stay behind the clock. It leaves room for the jitter of the inputs that follow.
const idleLag = int64(InputBurst) / 2

// burst returns for how long unused steps are saved up. Inputs that follow steps without input begin idleLag behind, and may be as late as
// any others.
func (x *objectInputs) burst() int64 {
	if x.idle != nil {
		return int64(InputBurst) + idleLag
	}
	return int64(InputBurst)
}

// idleAt returns when the next step without input is due. The first one waits for as long as inputs may be late, but not until steps are
// lost: a player could then slow a fall by sending few inputs.
func (x *objectInputs) idleAt() int64 {
	if x.idle.on {
		return x.next + idleLag
	}
	return min(max(x.next, x.usedAt)+int64(InputBurst), x.next+x.burst())
}

// idles reports whether the object makes steps without input, and does not rest.
func (pi *playerInputs) idles(o *Object) bool {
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
	if now, _ := o.Instance.Value(f.Number); sameBut(isTime, f, x.idle.before, now) {
		x.idle.rests = true
		return false
	}
	pi.wake(o)
	return true
}

// wake ends the object's rest. The steps that it has slept through are not made up for.
func (pi *playerInputs) wake(o *Object) {
	x := o.inputs
	if x.idle == nil {
		return
	}
	if x.idle.rests {
		x.next = max(x.next, pi.Now()-idleLag)
	}
	x.idle.before, x.idle.rests = x.idle.before[:0], false
}

// stir is told of each field that changes. Whether the predicted field has changed in more than its timestamps is seen later.
func (pi *playerInputs) stir(o *Object, f *do.Field) {
	if x := o.inputs; x == nil || x.idle == nil || len(x.idle.before) == 0 || f.Keywords.Has(fields.Input) {
		return
	}
	if !f.Keywords.Has(fields.Predicted) {
		pi.wake(o)
	}
	pi.Scheduler.Enqueue(o.inputs.scheduleLater)
}

// takeIdle returns the input for a step without one, if that is due.
func (pi *playerInputs) takeIdle(o *Object) (arg []byte, ok bool) {
	x := o.inputs
	if !pi.idles(o) || x.idleAt() > pi.Now() {
		return nil, false
	}
	o.recoverPosition()
	if o.trail != nil {
		o.timeStep(min(x.next+idleLag, pi.Now()))
	}
	x.next, x.idle.on = max(x.next, pi.Now()-x.burst())+o.inputPeriod(), true
	pi.rest(o)
	return x.idle.input, true
}

// rest lets the object rest until it changes.
func (pi *playerInputs) rest(o *Object) {
	_, f := o.Class.Inputs()
	now, _ := o.Instance.Value(f.Number)
	o.inputs.idle.before = append(o.inputs.idle.before[:0], now...)
}

// scheduleIdle reports whether a step without input is due. If one will be, it has scheduleInput called then.
func (pi *playerInputs) scheduleIdle(o *Object) (due bool) {
	x := o.inputs
	if !pi.idles(o) {
		return false
	}
	at := x.idleAt()
	if at > pi.Now() && x.idle.timer == nil {
		x.idle.timer = pi.Timers.Add(at, 0, func() {
			x.idle.timer = nil
			pi.schedule(o)
		})
	}
	return at <= pi.Now()
}

// isTime reports whether a member is a timestamp, which games set in each step.
func isTime(m *fields.Member) bool { return m.Type.Kind() == fields.KindTime }

// sameBut compares two values of a struct, except for the ignored members.
func sameBut(ignored func(*fields.Member) bool, f *do.Field, a, b []byte) bool {
	members := f.Type.Members()
	_, a, _ = fields.ReadArrayHeader(a)
	_, b, _ = fields.ReadArrayHeader(b)
	for n := range members {
		i, _ := fields.Skip(a)
		j, _ := fields.Skip(b)
		if !ignored(&members[n]) && !bytes.Equal(a[:i], b[:j]) {
			return false
		}
		a, b = a[i:], b[j:]
	}
	return true
}
