package migration

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
)

// errNoLocation refuses a row that no zone would ever load.
var errNoLocation = errors.New("its class becomes persistent, but its row has no location: add a step that calls Row.SetLocation (see package migrate), " +
	"and run the game's own program, as in: mygame migrate up --replace. Or delete the rows that the game does not need any more")

// places is what the locations of a Change ask of other rows.
type places struct {
	parents   map[do.ID]string // that are not well-known, each with an object below it
	generated map[do.Location]struct{}
}

// needParent notes that a parent must have a persistent row.
func (p *places) needParent(parent do.ID, k *Class, child do.ID) {
	if !parent.IsZero() && !parent.IsWellKnown() && p.parents[parent] == "" {
		p.parents[parent] = k.To.Name() + " " + child.String()
	}
}

// MarkParents is called after the last row. mark gives do.ParentField to those of some rows that are persistent, and returns their ids.
// Any other parent is an error.
func (c *Change) MarkParents(mark func(ids []do.ID) (found []do.ID, err error)) error {
	const page = 500
	for ids := range slices.Chunk(slices.SortedFunc(maps.Keys(c.places.parents), do.ID.Compare), page) {
		found, err := mark(ids)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(ids, func(id do.ID) bool { return !slices.Contains(found, id) }); i >= 0 {
			return fmt.Errorf("%s: its parent %s is not well-known, and has no row of a persistent class: "+
				"make that class persistent too, or let a step choose another location", c.places.parents[ids[i]], ids[i])
		}
	}
	return nil
}

// Generated returns the zones that need a row of do.PlaceMark.
func (c *Change) Generated() []do.Location {
	return slices.SortedFunc(maps.Keys(c.places.generated), do.Location.Compare)
}

// needsLocations reports whether the rows are loaded with their zones from now on.
func (k *Class) needsLocations() bool {
	return k.To.ComesWithZone() && (k.From == nil || !k.From.ComesWithZone())
}

// Location is migrate.Row.Location.
func (r *StepRow) Location() do.Location {
	at, _ := do.ParseLocation(r.row.place) // zero without one
	return at
}

// SetLocation is migrate.Row.SetLocation.
func (r *StepRow) SetLocation(at do.Location) error {
	switch {
	case !r.row.To.Traits().Persistent:
		return r.fail("set the location: the class is not persistent")
	case at.Parent == r.row.ID:
		return r.fail("set the location: an object cannot be its own parent")
	}
	r.row.place, r.row.moved = at.String(), true
	return nil
}

// MarkGenerated is migrate.Row.MarkGenerated.
func (r *StepRow) MarkGenerated(at do.Location) error {
	c := r.row.class.change
	if at.Parent.IsZero() || c.To.Traits().Paged == 0 {
		return r.fail("mark a zone as generated: it needs a parent whose class has paged=")
	}
	c.places.generated[at] = struct{}{}
	c.places.needParent(at.Parent, r.row.class, r.row.ID)
	return nil
}

// fail returns an error that counts even if the step ignores it.
func (r *StepRow) fail(text string) error {
	err := errors.New(text)
	r.failed = cmp.Or(r.failed, err)
	return err
}
