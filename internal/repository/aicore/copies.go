package aicore

import (
	"bytes"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/tracking"
)

// A row that was read or inserted, and the results of Remote and To, look like objects, but nothing saves their fields.
// A handler that paid into such a copy would take the gold from its own object and give it to nobody. So it fails.

// handlerCopy is a copy that a handler holds.
type handlerCopy struct {
	in     *binding.Instance
	remedy string // says what the copy is, and what to do instead of changing it

	// written has the values with which the game has passed the copy to Insert or Store. Those changes are not lost.
	written []fields.Pair
}

// copies has the copies of one run.
type copies struct {
	list  []handlerCopy
	added int // since the last call of prune

	known map[*do.Object]bool // has at least the Go objects of list; nil until mayHave needs it
}

// fewCopies is how many copies are searched faster than they are indexed.
const fewCopies = 64

func (c *copies) add(list ...handlerCopy) {
	c.list = append(c.list, list...)
	for i := 0; i < len(list) && c.known != nil; i++ {
		c.known[list[i].in.Object()] = true
	}
}

// mayHave reports false if a Go object is certain not to be a copy, as most of those that are inserted.
func (c *copies) mayHave(x *do.Object) bool {
	if len(c.list) <= fewCopies {
		return true
	}

	if c.known == nil {
		c.known = make(map[*do.Object]bool, len(c.list))
		for i := range c.list {
			c.known[c.list[i].in.Object()] = true
		}
	}
	return c.known[x]
}

// keptCopies is how many of its newest copies a handler can change without that going unnoticed. A loop over a million
// rows must not keep them all.
const keptCopies = 1024

// NoteCopy has a copy compared when the running handler commits or ends. remedy says what the copy is, and what to do
// instead of changing it.
func (s *State) NoteCopy(in *binding.Instance, remedy string) {
	a := s.running()
	if a == nil {
		return
	}

	c := &a.copies
	c.add(handlerCopy{in: in, remedy: remedy})
	c.added++
	if c.added == keptCopies {
		c.prune(s)
	}
}

// prune forgets the unchanged copies that have just stopped being among the newest.
func (c *copies) prune(s *State) {
	end := max(0, len(c.list)-keptCopies)
	begin := max(0, end-keptCopies)
	changed := slices.DeleteFunc(c.list[begin:end], func(x handlerCopy) bool { return x.changed(s) == nil })

	c.list = slices.Delete(c.list, begin+len(changed), end)
	c.added, c.known = 0, nil
}

// NoteInserted is NoteCopy for a Go object whose present values have become a row.
func (s *State) NoteInserted(in *binding.Instance) {
	if a := s.running(); a != nil {
		if a.copies.mayHave(in.Object()) {
			a.copies.forget(func(x *do.Object) bool { return x == in.Object() })
		}
		s.NoteCopy(in, "its row has the values that it had when it was inserted, so set them before")
		s.NoteWritten(in)
	}
}

// NoteWritten is told that the handler writes the present values of a Go object, which may be one of its copies.
func (s *State) NoteWritten(in *binding.Instance) {
	a := s.running()
	if a == nil {
		return
	}

	if c := a.copies.find(in.Object()); c != nil {
		c.written = valuesOf(in)
	}
}

// find returns the copy with a Go object, or nil.
func (c *copies) find(x *do.Object) *handlerCopy {
	if !c.mayHave(x) {
		return nil
	}

	for i := range slices.Backward(c.list) {
		if c.list[i].in.Object() == x {
			return &c.list[i]
		}
	}
	return nil
}

func (c *copies) forget(is func(*do.Object) bool) {
	c.list = slices.DeleteFunc(c.list, func(x handlerCopy) bool { return is(x.in.Object()) })
}

// valuesOf returns the values of all state fields.
func valuesOf(in *binding.Instance) (values []fields.Pair) {
	for _, f := range in.Object().Class().Fields() {
		if f.Kind == do.FieldState {
			value, _ := in.Value(f.Number)
			values = append(values, fields.Pair{Number: f.Number, Value: bytes.Clone(value)})
		}
	}
	return values
}

// changed returns a field of the copy with a change that nothing saves, or nil.
func (c *handlerCopy) changed(s *State) (changed *do.Field) {
	x := c.in.Object()
	if o := s.Objects[x.ID()]; o != nil && o.Instance == c.in {
		return nil // it was created since
	}

	c.in.EachChanged(func(f *do.Field, value []byte, _ error) {
		isWritten := func(p fields.Pair) bool { return p.Number == f.Number && bytes.Equal(p.Value, value) }
		if !slices.ContainsFunc(c.written, isWritten) && !c.in.HasSavedValue(f.Number) && !c.borrows(s, f) {
			changed = x.Class().Field(f.Number)
		}
	})

	if removed := c.in.Removed(nil); len(removed) > 0 && c.written == nil {
		return x.Class().Field(removed[0])
	}
	return changed
}

// borrows reports whether a field of the copy has the map or slice of one of the running handler's objects. A change
// of that is saved there, as when a hero's bag is emptied after a grave was created with it.
func (c *handlerCopy) borrows(s *State, f *do.Field) bool {
	for o := range s.running().involved() {
		if o.Instance != nil && !o.Gone && c.in.Borrows(f.Number, &o.Instance.Values) {
			return true
		}
	}
	return false
}

// checkCopies fails a handler that has changed a copy.
func (a *Handler) checkCopies() error {
	if err := a.keepMessageIDs(); err != nil {
		return err
	}

	for i := range a.copies.list {
		c := &a.copies.list[i]
		if f := c.changed(a.s); f != nil {
			return a.refuseCopy(c, f)
		}
	}
	return nil
}

func (a *Handler) refuseCopy(c *handlerCopy, f *do.Field) error {
	return a.Abort(Mistake("the handler has set %s of a copy, which nothing saves: %s. To compute with its values, "+
		"assign them to variables first", f, c.remedy))
}

// CheckUnchanged fails a handler that passes a copy to Transact which it has changed before.
func (a *Handler) CheckUnchanged(in *binding.Instance) error {
	c := handlerCopy{in: in, remedy: "Transact only saves what its function changes"}
	if known := a.copies.find(in.Object()); known != nil {
		c.written = known.written
	}

	if f := c.changed(a.s); f != nil {
		return a.refuseCopy(&c, f)
	}
	return nil
}

// OnlyChanging runs the function of a transaction. It fails the handler if that changes an object or a copy that is not
// listed, since such a change would not be part of the transaction.
func (a *Handler) OnlyChanging(listed func(*do.Object) bool, fn func() error) error {
	err := a.withoutFailedCalls(fn)
	if err == nil {
		err = a.keepMessageIDs()
	}

	var unlisted *do.Field
	a.useInherited()
	for o := range a.involved() {
		if o.Instance == nil || listed(o.Instance.Object()) || (o.Gone && !o.HasTarget()) {
			continue
		}
		if f := o.changedField(); f != nil {
			unlisted = f
			o.Instance.Undo()
		}
	}

	for i := range a.copies.list {
		c := &a.copies.list[i]
		if listed(c.in.Object()) {
			continue
		}

		f := c.changed(a.s)
		if f != nil && c.written == nil {
			c.in.Undo() // the function may be called again
		}
		if f != nil && !a.HasRow(c.in.Object().ID()) { // the change of a row that is removed is not missed
			unlisted = f
		}
	}

	if err == nil && unlisted != nil {
		return a.Abort(Mistake("the function of Transact%s changes %s, but that object or row was not passed to "+
			"Transact: pass it, too", atGameLine(), unlisted))
	}
	return err
}

// No two objects of an AI share a map or a slice. An object gets copies of those that it is created with at once, and
// of those that are assigned to it when the handler ends. Until then the handler may still use its own variable.

// unshare gives the objects of a run that has ended their own maps and slices. Their changes must have been gathered.
func (a *Handler) unshare() {
	for o := range a.involved() {
		if o.Instance != nil && !o.Gone {
			o.Instance.Unshare()
		}
	}
}

// pinAssigned keeps the end of other handlers from copying what a handler has assigned, which is about to wait.
func (a *Handler) pinAssigned() (pins tracking.Pins) {
	for o := range a.involved() {
		if o.Instance != nil {
			pins.Add(&o.Instance.Values)
		}
	}
	return pins
}

// WatchOriginals is told of a Go object that is about to be created. The running handler fails if it then changes one
// of the maps or slices that the object has had so far, since the object would miss that change.
func (s *State) WatchOriginals(in *binding.Instance) {
	if in.HasContainers() && s.running() != nil {
		s.NoteCopy(in.ShallowCopy(), "Create has given the new object its own map or slice, "+
			"so change that through the object's field")
	}
}
