package aicore

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/repository/motion"
	"github.com/otpd/otpd/internal/rules/interval"
)

// The AI process that saves a change of a timed position sets its members At and Teleports. Both are computed from the
// saved value, so it does not matter what the game has written there, and they are undone with the position.

const (
	// A stamp is at most so far behind or ahead of the clock, however a client times its inputs.
	maxStampLag  = int64(100 * time.Millisecond)
	maxStampLead = int64(33 * time.Millisecond)

	// maxJitter is how late an input may be and still continue a walk. A later one follows a pause.
	maxJitter = int64(60 * time.Millisecond)

	// maxClockSkew is how far in the future somebody else's stamp may be. One beyond that is wrong, and is replaced.
	maxClockSkew = int64(time.Second)

	// restampAfter is when a value that came without a new stamp gets one. The wait lets a series of sets end first.
	restampAfter = 50 * time.Millisecond
)

// What a jump adds to Teleports. A position may overtake the news of its parent, so clients must tell the two apart.
const (
	jumpInParent = 1
	jumpToParent = 16
)

// stamping is what an AI needs to stamp one object.
type stamping struct {
	at        *time.Time // in the Go object
	teleports *uint8     // the same; may be nil
	jump      uint8      // what the change that is being taken adds to Teleports

	cadence int64  // when the newest input was due
	stepAt  int64  // when the step was due that was taken last
	stepBy  uint64 // the number of the handler that took it

	movedAt int64 // when this process last changed X or Y; 0: somebody else has set the position since
	movedBy mover

	restamp  *loop.Timer // nil: no value from elsewhere waits for its check
	replaced int64       // with restamp: the latest stamp that such a value has replaced
}

// timeInput finds out when an input was due. Clients make inputs at an even rate, so that is a period after the one
// before. The cadence drifts towards the times of arrival by a few percent, which nobody sees.
func (o *Object) timeInput(number uint32, repeated bool) {
	t, period := o.trail, o.inputPeriod()
	if repeated {
		o.timeStep(t.cadence - int64(o.inputs.paid-number)*period)
		return
	}

	t.cadence += period
	late := o.s.Now() - o.inputsAfter(number)*period - t.cadence
	if late <= maxJitter {
		late = max(-period/20, min(late/8, period/30))
	}
	t.cadence = min(t.cadence+late, o.s.Now()+maxStampLead)
	o.timeStep(t.cadence)
}

// inputsAfter returns how many later inputs have arrived already, as they do after a lost packet.
func (o *Object) inputsAfter(number uint32) int64 {
	f, _ := o.Class.Inputs()
	newest, _ := inputWindow(o.Values[f.Slot])
	return int64(max(0, int32(newest-number)))
}

// timeStep notes when the step was due that the running handler makes with the object.
func (o *Object) timeStep(due int64) {
	if a := o.s.running(); a != nil {
		o.trail.stepAt = due
		o.trail.stepBy = a.routine.Number
	}
}

// dueTime returns the time for a change by the running handler. t is nil for a new object.
func (s *State) dueTime(t *trail) int64 {
	due := s.Now()
	switch a := s.running(); {
	case a == nil:
	case t != nil && t.stepBy == a.routine.Number:
		due = t.stepAt
	case a.tick != nil:
		due = a.tick.due
	}
	return max(due, s.Now()-maxStampLag)
}

// stamp marks the Go value as a change.
func (o *Object) stamp() {
	t := o.trail
	at := o.s.dueTime(t)
	if t.saved.at <= o.s.Now()+maxClockSkew {
		at = max(at, t.saved.at)
	}
	t.write(at)
}

// write sets At and Teleports in the Go value.
func (t *trail) write(at int64) {
	if at == 0 {
		*t.at = time.Time{}
	} else {
		*t.at = time.Unix(0, at).UTC()
	}

	if t.teleports != nil {
		*t.teleports = t.saved.teleports + t.jump
	}
}

// stampIfMoved stamps a position whose X or Y has changed, and reports whether it has. Any other gets its saved stamp
// back, so that its encoding shows whether the game has changed something else.
func (o *Object) stampIfMoved() bool {
	t := o.trail
	if x, y, _ := o.Instance.Position(t.field); same(x, t.saved.x) && same(y, t.saved.y) {
		t.write(t.saved.at)
		return false
	}

	o.stamp()
	t.movedAt, t.movedBy = o.s.Now(), o.mover()
	return true
}

// mover tells apart the code that changes a position: the steps of inputs, each tick, and each handler.
type mover struct {
	name string
	code uintptr // of a handler's function, since all timers have one name
}

// mover returns what the running code is to the object.
func (o *Object) mover() mover {
	switch a := o.s.running(); {
	case a == nil:
		return mover{}
	case o.trail.stepBy == a.routine.Number:
		return mover{name: "an input"}
	case a.tick != nil:
		return mover{name: a.tick.name}
	default:
		return mover{name: a.What, code: reflect.ValueOf(a.Task).Pointer()}
	}
}

// betweenSteps reports whether a change that moves nothing comes between two steps of another mover. It keeps its
// stamp then. With a new one, it would say that the object has stood still since the last step.
func (o *Object) betweenSteps() bool {
	t := o.trail
	walks := o.s.Now()-t.movedAt <= int64(motion.Pause)
	if o.slow == slowlyWalks {
		walks = o.s.Now()-t.movedAt <= int64(interval.Longest)
	}
	return walks && t.jump == 0 && t.movedBy != o.mover()
}

// StampNew stamps an object that is about to be created.
func (s *State) StampNew(in *binding.Instance) {
	if at, _ := in.Stamp(); at != nil {
		*at = time.Unix(0, s.dueTime(nil)).UTC()
	}
}

// StampPart stamps an object of this process whose position a transaction changes.
func (s *State) StampPart(in *binding.Instance) {
	o := s.Objects[in.Object().ID()]
	if o == nil || o.Instance != in || o.trail == nil {
		return
	}

	t := o.trail
	t.write(t.saved.at)
	if now, _ := in.Value(t.field.Number); !bytes.Equal(now, o.Values[t.field.Slot]) {
		o.stamp()
	}
}

// Teleport saves an object, and marks the change of its position as a jump.
func (s *State) Teleport(x *do.Object) error {
	o, err := s.Record(x, "teleport")
	if err != nil {
		return err
	}
	if o.trail == nil || o.trail.teleports == nil {
		return fmt.Errorf("repository: teleport %s: %w: give its position the word timed, and the members "+
			"At time.Time and Teleports uint8", o, do.ErrSchema)
	}

	to := o.At
	if a := s.running(); a.inPlainTick() { // the tick is to hear of a sleeping zone
		px, py, _ := o.Instance.Position(o.trail.field)
		if to, err = a.cellFor(o, px, py); err != nil {
			o.Instance.UndoField(o.trail.field.Number)
			return fmt.Errorf("repository: teleport %s: %w", o, err)
		}
	}

	ops, err := o.takeJump(jumpInParent)
	if err != nil {
		return err
	}
	if to != o.At {
		ops = append(ops, o.walkTo(to))
	}
	s.AddOps(o, ops...)
	return nil
}

// takeMove is TakeChanges for an object that is about to move.
func (o *Object) takeMove(to do.Location) ([]Op, error) {
	if o.trail != nil && to.Parent != o.At.Parent {
		return o.takeJump(jumpToParent)
	}
	return o.TakeChanges()
}

// takeJump is TakeChanges, and raises Teleports.
func (o *Object) takeJump(by uint8) ([]Op, error) {
	o.trail.jump = by
	defer func() { o.trail.jump = 0 }()

	return o.TakeChanges()
}

// expectStamp is told of a position that somebody else has set. The console does not stamp it, and another process may
// not know of the newest step. Clients would take such a value for an old one, so the object's AI stamps it again.
func (o *Object) expectStamp(value []byte) {
	t, s := o.trail, o.s
	if !o.Runs || !t.known || bytes.Equal(value, o.Values[t.field.Slot]) {
		return
	}

	t.movedAt = 0
	if t.restamp == nil || t.saved.at > t.replaced {
		t.replaced = t.saved.at
	}
	s.Timers.Stop(t.restamp)
	t.restamp = s.Timers.After(restampAfter, func() {
		t.restamp = nil
		s.Spawn(&Handler{What: "stamp", Object: o, Task: o.stampAgain})
	})
}

// stampAgain is the handler that saves the position once more if its stamp is old or wrong.
func (o *Object) stampAgain(context.Context) error {
	t := o.trail
	if t == nil || !o.Runs || o.isDeleting() {
		return nil
	}

	if t.saved.at <= t.replaced || t.saved.at > o.s.Now()+maxClockSkew {
		o.Instance.Touch(t.field.Number)
	}
	return nil
}
