package aicore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"reflect"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/rules/offgrid"
)

// An object on a grid is in the cell of its position. A step (walk) cannot leave the grid. A position that an AI's
// handler just sets may be outside, and the object is then in the nearest cell.

// walk saves an object, and moves it in the same bundle if its position has left its grid cell by more than the
// hysteresis (rule 169). Outside the grid nothing is sent, unless the object was there before and has not gone further
// out.
func (s *State) walk(x *do.Object) error {
	o, err := s.Record(x, "walk")
	if err != nil {
		return err
	}
	g, ok := s.GridBelow(o.At.Parent)
	f := o.Class.Marked(fields.Position)
	if !ok || f == nil || !g.Contains(o.At.Zone) {
		return s.Save(x)
	}
	px, py, ok := o.Instance.Position(f)
	if !ok {
		return s.Save(x)
	}
	zone, ok := g.Next(o.At.Zone, px, py)
	if !ok {
		if err := o.CheckStepOutside(g, f, o.valueBefore(f), px, py); err != nil {
			return err
		}
		zone = offgrid.Nearest(g, o.At.Zone, px, py)
	}
	if a := s.running(); zone == o.At.Zone && a.inPlainTick() && a.visit { // the end of the visit sends it, for less
		a.involve(o)
		return nil
	}
	if zone == o.At.Zone {
		return s.Save(x)
	}
	// The move is checked by the position, so that has to be sent even if it has not changed.
	o.Instance.Touch(f.Number)
	if err := s.Move(x, do.Location{Parent: o.At.Parent, Zone: zone}); err != nil {
		if s.running().passesOver(o, err) {
			return s.Save(x)
		}
		return err
	}
	if a := s.running(); a != nil && len(a.ops) > 0 && a.ops[len(a.ops)-1].Kind == OpMove {
		a.ops[len(a.ops)-1].walked = true
	}
	return nil
}

// walk is that of the State, for an object that has a Go object.
func (o *Object) walk() error { return o.s.walk(o.Instance.Object()) }

// passesOver reports whether a refused step only leaves its object standing at the border. That is so in a tick that
// loops over objects, where the refusal may last: a loop that returned it would never get to the others. a may be nil.
func (a *Handler) passesOver(o *Object, refusal error) bool {
	_, lasts := errors.AsType[staysAsleepError](refusal)
	return lasts && a.inPlainTick() && a.Object != o
}

// staysInCell reports whether an object with a position is on a grid, and walk would only save it.
func (o *Object) staysInCell() bool {
	g, ok := o.s.GridBelow(o.At.Parent)
	if !ok || !g.Contains(o.At.Zone) {
		return false
	}

	x, y, _ := o.Instance.Position(o.Class.Marked(fields.Position))
	zone, ok := g.Next(o.At.Zone, x, y)
	return ok && zone == o.At.Zone
}

// valueBefore returns the value that a field had before the running handler's unsent ops.
func (o *Object) valueBefore(f *do.Field) []byte {
	if a := o.s.running(); a != nil {
		for i := range a.ops {
			if p := &a.ops[i]; p.Object == o {
				if old, ok := repository.ValueBefore(p.Old, f); ok {
					return old
				}
			}
		}
	}
	return o.Values[f.Slot]
}

// gatherToSend is gatherAll for ops that leave next.
func (a *Handler) gatherToSend() error {
	if err := a.gatherAll(); err != nil {
		return err
	}
	lastWrites, err := a.takeLastWrites()
	if err != nil {
		return err
	}
	if err := a.checkOps(); err != nil {
		return err
	}
	if err := a.followPositions(); err != nil {
		return err
	}

	for _, p := range lastWrites {
		p.Send()
	}
	return nil
}

// checkOps completes and checks the gathered ops of a transaction.
func (a *Handler) checkOps() error {
	if err := a.keepMessageIDs(); err != nil {
		return err
	}
	if err := a.checkFailedCalls(); err != nil {
		return err
	}
	if err := a.checkSentAtStart(); err != nil {
		return err
	}
	return a.checkRows()
}

// followPositions adds a move for each object whose position the ops have taken out of its cell, unless the handler has
// moved it itself.
func (a *Handler) followPositions() error {
	var done objectSet // moved by the handler, or looked at; made for the first object that is out of its cell
	for i := range len(a.ops) {
		p := &a.ops[i]
		if p.Kind != OpSet && p.Kind != OpUnset {
			continue
		}
		o := p.Object
		f := o.Class.Marked(fields.Position)
		if f == nil || o.At.IsZero() {
			continue
		}
		old, sets := repository.ValueBefore(p.Old, f)
		x, y, has := fieldset.Position(f, o.Values[f.Slot])
		oldX, oldY, had := fieldset.Position(f, old)
		if !sets || !has || had && same(x, oldX) && same(y, oldY) {
			continue
		}
		g, _ := a.s.gridAround(o)
		if !g.Contains(o.At.Zone) || g.Fits(o.At.Zone, x, y) || o.Gone || o.isDeleting() {
			continue
		}
		if done == nil {
			done = a.movedByGame()
		}
		if _, is := done[o]; is && repository.Finite(x, y) {
			continue
		}
		done[o] = struct{}{}
		to, err := a.cellFor(o, x, y)
		if err != nil {
			return err
		}
		if to != o.At {
			a.ops = append(a.ops, o.walkTo(to))
		}
	}
	return nil
}

// cellFor returns where an object belongs at a position, or why the handler may not take it there.
func (a *Handler) cellFor(o *Object, x, y float64) (do.Location, error) {
	g, _ := a.s.gridAround(o)
	if !g.Contains(o.At.Zone) || g.Fits(o.At.Zone, x, y) || o.Gone || o.isDeleting() {
		return o.At, nil
	}
	if !repository.Finite(x, y) {
		f := o.Class.Marked(fields.Position)
		return o.At, fmt.Errorf("repository: save %s of %s: %g, %g: %w", f, o.ID, x, y, repository.ErrNotFinite)
	}

	to := do.Location{Parent: o.At.Parent, Zone: offgrid.Nearest(g, o.At.Zone, x, y)}
	if to == o.At {
		return to, nil
	}
	return to, a.s.Waking.checkStep(a, o, to)
}

// same is == for which NaN equals itself.
func same(a, b float64) bool { return a == b || math.IsNaN(a) && math.IsNaN(b) }

// movedByGame returns the objects that the ops move to a location which the game has named.
func (a *Handler) movedByGame() objectSet {
	moved := objectSet{}
	for i := range a.ops {
		if p := &a.ops[i]; p.Kind == OpMove && !p.walked {
			moved[p.Object] = struct{}{}
		}
	}
	return moved
}

// walkTo moves the object on this side, and returns the op for that.
func (o *Object) walkTo(to do.Location) Op {
	p := Op{Kind: OpMove, Object: o, To: to, from: o.At, walked: true}
	o.At = to
	o.UpdateTarget()
	return p
}

// FollowPosition moves an object to the cell of its saved position, in a handler of its own. It is for a position that
// could not take the move along.
func (o *Object) FollowPosition() {
	at := o.At
	o.s.Spawn(&Handler{What: "walk", Object: o, Task: func(context.Context) error {
		if o.Gone || o.At != at || o.isDeleting() {
			return nil
		}
		f := o.Class.Marked(fields.Position)
		x, y, ok := fieldset.Position(f, o.Values[f.Slot])
		if g, _ := o.s.gridAround(o); ok && repository.Finite(x, y) && g.Contains(at.Zone) {
			if zone := offgrid.Nearest(g, at.Zone, x, y); zone != at.Zone {
				o.s.AddOps(o, o.walkTo(do.Location{Parent: at.Parent, Zone: zone}))
			}
		}
		return nil
	}})
}

// gridAround returns the grid of an object's parent, or the zero Grid.
func (s *State) gridAround(o *Object) (do.Grid, bool) {
	if s.KnowsParent(o.At.Parent) {
		return s.GridBelow(o.At.Parent)
	}
	return s.FarGrid(o)
}

// recoverPosition replaces coordinates of a predicted position that are not finite, since no step leads away from
// those. They may come from a tick, a creation or an old row.
func (o *Object) recoverPosition() {
	_, f := o.Class.Inputs()
	if !f.Keywords.Has(fields.Position) {
		return
	}
	if x, y, ok := o.Instance.Position(f); ok && repository.Finite(x, y) {
		return
	}
	x, y, ok := fieldset.Position(f, o.Values[f.Slot])
	if !ok || repository.Finite(x, y) {
		return
	}
	g, _ := o.s.gridAround(o)
	value := reflect.ValueOf(o.Instance.Target()).Elem().FieldByName(f.Name)
	if !g.Contains(o.At.Zone) || value.Kind() != reflect.Struct {
		return
	}
	cx, cy := g.Centre(o.At.Zone)
	replaced := false
	for i, centre := range [...]float64{cx, cy} {
		if v := value.FieldByName("XY"[i : i+1]); v.CanFloat() && v.CanSet() && !repository.Finite(v.Float(), 0) {
			v.SetFloat(centre)
			replaced = true
		}
	}
	if replaced {
		o.s.Report(fmt.Errorf("repository: %s of %s was %g, %g, so it continues from the middle of its cell: %w", f,
			o.ID, x, y, repository.ErrNotFinite))
	}
}
