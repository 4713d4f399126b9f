package aicore

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/offgrid"
)

// An object is in the cell of its position, however it has got that: by a handler (walk.go), by a tick, at its creation
// or from its row.

// CellOfNew returns where an object is created that the game wants at a location. An object at 0, 0 may get its
// position later in the same handler, so it follows that when it is generated.
func (s *State) CellOfNew(in *binding.Instance, at do.Location) (do.Location, error) {
	if err := s.checkBesideGrid(in, at); err != nil {
		return at, err
	}

	f := in.Object().Class().Marked(fields.Position)
	g, _ := s.GridBelow(at.Parent)
	if f == nil || !g.Contains(at.Zone) {
		return at, nil
	}

	x, y, ok := in.Position(f)
	switch {
	case !ok || g.Fits(at.Zone, x, y) || (x == 0 && y == 0):
	case !repository.Finite(x, y):
		return at, fmt.Errorf("%s is %g, %g: %w", f, x, y, repository.ErrNotFinite)
	default:
		at.Zone = offgrid.Nearest(g, at.Zone, x, y)
	}
	return at, nil
}

// checkBesideGrid refuses to put an object into zone 0 because ZoneAt has returned that for its position. Zone 0 is no
// cell there, so the object would stay in it wherever it walked. in may be nil.
func (s *State) checkBesideGrid(in *binding.Instance, at do.Location) error {
	if at.Zone != 0 || in == nil {
		return nil
	}

	f := in.Object().Class().Marked(fields.Position)
	g, ok := s.GridBelow(at.Parent)
	if f == nil || !ok || g.Cols == 0 || g.Contains(0) { // nothing is beside a grid without a size
		return nil
	}

	x, y, ok := in.Position(f)
	if _, inside := g.ZoneAt(x, y); !ok || inside {
		return nil
	}

	right, bottom := float64(g.Cols)*g.Cell/2, float64(g.Rows)*g.Cell/2
	return errors.Join(repository.ErrOffGrid, Mistake("%s is %g, %g, and zone 0 is no cell. "+
		"Check the second result of Grid.ZoneAt: the grid reaches from %g, %g to %g, %g. "+
		"To keep an object beside the grid, use another zone",
		f, x, y, -right, -bottom, right, bottom))
}

// followAtEntry has an object follow its position when this process begins to run it, after the hooks that may set
// that. An object that has come with its zone stays there, or it would wake the next one.
func (o *Object) followAtEntry() {
	f := o.Class.Marked(fields.Position)
	if f == nil || !o.Runs || o.Instance == nil || o.At.IsZero() {
		return
	}
	if persist.ComesWithZone(o.Class) && o.Creating == nil {
		return
	}

	at := o.At
	o.s.Scheduler.Enqueue(loop.Runnable{Step: func() {
		if o.Gone || o.At != at {
			return
		}
		if err := o.s.checkBesideGrid(o.Instance, at); err != nil {
			o.s.Report(fmt.Errorf("repository: activate %s: %w", o, err))
		}

		x, y, ok := o.Instance.Position(f)
		if !ok || (x == 0 && y == 0 && !o.s.KnowsParent(at.Parent)) { // that is not worth a question
			return
		}
		if g, _ := o.s.gridAround(o); g.Contains(at.Zone) && !g.Fits(at.Zone, x, y) {
			o.FollowPosition()
		}
	}})
}

// stepFollower moves the objects whose positions a tick has taken out of their cells.
type stepFollower struct {
	a *Handler

	// What the tick's ops have done. Both are made for the first object that is out of its cell.
	placed objectSet
	before map[*Object]*beforeWrite
}

// followSteps is followPositions for a tick that is about to be sent, and has changed some objects. An object that
// cannot get to its cell keeps its position, and the others go on.
func (a *Handler) followSteps(objects []*Object) {
	if !a.s.ClusterSchema.Marks().Has(fields.Grid) {
		return
	}

	sf := stepFollower{a: a}
	for i := range len(a.ops) {
		if a.ops[i].Kind == OpSet {
			sf.follow(a.ops[i].Object)
		}
	}
	for _, o := range objects {
		if o.Instance != nil && !o.Instance.Unchanged(tracking.Steps) {
			sf.follow(o)
		}
	}
}

func (sf *stepFollower) follow(o *Object) {
	a, f := sf.a, o.Class.Marked(fields.Position)
	if f == nil || o.At.IsZero() || o.Gone {
		return
	}

	g, _ := a.s.gridAround(o)
	x, y, ok := o.Instance.Position(f)
	if !ok || g.Fits(o.At.Zone, x, y) || !g.Contains(o.At.Zone) {
		return
	}

	if sf.placed == nil {
		sf.placed, sf.before = a.movedByGame(), stateBefore(a.ops)
	}
	old := sf.before[o].value(o, f.Slot)
	oldX, oldY, had := fieldset.Position(f, old)
	if _, placed := sf.placed[o]; (placed && repository.Finite(x, y)) || (had && same(x, oldX) && same(y, oldY)) {
		return
	}

	to, err := a.cellFor(o, x, y)
	if err != nil {
		o.Instance.Assign(f.Number, valueOrInitial(f, old))
		a.tick.failed(o, err)
		return
	}
	if to == o.At {
		return
	}

	ops, err := o.TakeChanges()
	if err == nil { // a refusal is reported, and has undone the position
		a.ops = append(append(a.ops, ops...), o.walkTo(to))
	}
}

func valueOrInitial(f *do.Field, value []byte) []byte {
	if value == nil {
		return f.Initial()
	}
	return value
}
