package aicore

import (
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Object is the record of an object that this repository sees, owns or runs. It has a pointer to its State, since its
// changes run handlers and send messages.
type Object struct {
	// A tick reads these and the first fields of the Record of each object, so they lie together.
	s    *State
	Runs bool // this side is its AI
	repository.Record

	objectZones
	objectLoad
	slow slowWalk

	stray strayEntry

	AI       do.Channel
	Creating *Creation // nil: its Create is answered, or it was not made here

	ahead      aheadFields
	moving     moving
	Unanswered []*Write    // the open writes that concern it, in order, each once for each of its ops
	inLane     laneSeq     // instead of those: its last set in the lane; 0: none
	loan       *loan       // nil: it has made no step that could bypass its State
	open       *openWrites // others that concern it; nil: there never were any
	deleting   bool        // this side is deleting it
	doomed     bool        // its parent was deleted: see HideBelow
	place      placeEntry
	zone       zoneEntry
	residence  residence
	departure
	objectHandBack
	inputs   *objectInputs // nil: this side has never been its AI, or the class has none
	trail    *trail        // nil unless this side is an AI process, and the position is timed
	attached uint64        // State.attached when it got its Go object
	usedBy   uint64        // number of the last handler that used it

	RanAtEnd        bool                // this side was its AI when it went
	RanBefore       bool                // this side was its AI, and has the values of that time
	OwnAI           bool                // this side is its AI, and knows that this is not inherited
	LastHandlerDone bool                // OnDisable or OnDelete has ended
	Unconfirmed     bool                // it went while its State had not answered after a lost link
	RowVersion      uint32              // of its row, if it ended because it is only in the database any more
	Generated       bool                // OnGenerate has run, or is queued
	held            *Write              // what ticks have changed and not sent yet; nil: nothing
	timers          map[*Timer]struct{} // that end with it
	Doubt           *doubt              // nil: its present values are known, but for open writes
}

// aheadFields has the versions at which bundles over several shards have set fields. Their coordinator's answer can
// overtake older entries and updates from the object's own State, which must not bring back the values before.
type aheadFields map[fields.Number]do.Version

// outdated reports whether an own write has replaced the value that the field had at the object's version.
func (o *Object) outdated(n fields.Number) bool {
	v, ok := o.ahead[n]
	return ok && v.Inc == o.Version.Inc && v.Compare(o.Version) > 0
}

// noteAhead records the version at which another State has confirmed a set.
func (o *Object) noteAhead(p *Op, v do.Version) {
	if o.ahead == nil {
		o.ahead = aheadFields{}
	}
	for _, x := range p.Old {
		if v.Compare(o.ahead[x.Field.Number]) > 0 {
			o.ahead[x.Field.Number] = v
		}
	}
}

// moving is the same for the location.
type moving struct {
	count     int
	confirmed do.Location
	lastOwn   uint64
	told      do.Version // of the last move of which the State has told an AI
}

// absent returns a record that stands for an object which is not here, to address an answer through its State.
func (ws *writes) absent(id do.ID) *Object {
	return &Object{s: ws.s, Record: repository.Record{ID: id}}
}

// standIn returns a record without values that stands for a row or a mark of the object's class, in an op.
func (o *Object) standIn(id do.ID) *Object {
	return &Object{s: o.s, Record: repository.Record{ID: id, Class: o.Class}}
}

// NewObject makes a record without values. It is not in the table yet.
func (s *State) NewObject(id do.ID, class *do.Class) *Object {
	return &Object{s: s, Record: repository.NewRecord(id, class)}
}

// Related reports whether there is a reason to keep the object in the table.
func (o *Object) Related() bool {
	return o.Visible || o.Owned || o.Runs || o.Creating != nil || o.UberDOG
}

// Channel returns where the object's messages go: to its State, or to a process that serves the UberDOG.
func (o *Object) Channel() do.Channel {
	if o.UberDOG {
		return do.UberDOG(o.ID)
	}
	return do.ObjectChannel(o.ID)
}

// Relation returns what this side is to the object. Keywords use it to say what this side is told and may set.
func (o *Object) Relation() fields.Relation {
	r := o.Record.Relation()
	if o.Runs {
		r |= fields.Runs
	}
	return r
}

// UpdateTarget updates location, owner and version in the Go object.
func (o *Object) UpdateTarget() {
	o.ReindexZone()
	o.CopyTo(o.Instance)
}

// Store sets a stored field, or unsets it if value is nil, in the record and in the Go object.
func (o *Object) Store(f *do.Field, value []byte) {
	o.pending(f.Number) // the answer to an open write has to put its value back
	o.noteReveal(f, value)
	o.valueChanged(f)
	if err := o.Put(f, value); err != nil {
		o.s.Report(err)
	}
	if value != nil && o.Instance != nil && o.trail.isOf(f) {
		o.addSample()
	}
}

// View returns copies of all objects in the order of their ids.
func (s *State) View() []repository.ObjectView {
	out := make([]repository.ObjectView, 0, len(s.Objects))
	for _, o := range s.Sorted() {
		out = append(out, o.toView())
	}
	return out
}

// ViewOf returns a copy of one object, or false.
func (s *State) ViewOf(id do.ID) (repository.ObjectView, bool) {
	o := s.Objects[id]
	if o == nil {
		return repository.ObjectView{}, false
	}
	return o.toView(), true
}

func (o *Object) toView() repository.ObjectView {
	v := o.View()
	v.AI = o.Runs
	v.Pending = v.Pending || o.inLane != 0 || o.moving.count > 0 || o.Creating != nil
	return v
}

// Sorted returns all objects in the order of their ids.
func (s *State) Sorted() []*Object {
	return sortByID(slices.Collect(maps.Values(s.Objects)))
}

// Creation is a Create without an answer.
type Creation struct {
	Waiting loop.Waitlist
	Err     error
}

// ConfirmedLocation returns the location that the State told last.
func (o *Object) ConfirmedLocation() do.Location {
	if o.moving.count > 0 {
		return o.moving.confirmed
	}
	return o.At
}

// UberDOGRecord returns the record of an UberDOG, of the class that the schema binds to the id.
func (s *State) UberDOGRecord(id do.ID, side do.Side) (*Object, error) {
	if o := s.Objects[id]; o != nil && o.UberDOG {
		return o, nil
	}

	class, err := repository.UberDOGClass(s.ClusterSchema, id)
	if err != nil {
		return nil, err
	}
	o := s.NewObject(id, class)
	o.UberDOG = true
	o.createTargetAs(side)
	if o.Instance == nil {
		return nil, o.ErrNoGoType()
	}
	s.Objects[id] = o
	return o, nil
}

// Tell reports an event to Config.Heard.
func (o *Object) Tell(t repository.Turn, f *do.Field, old, value []byte) {
	o.Record.Tell(o.s.Config.Heard, t, f, old, value)
}

// upward yields the object and its ancestors, as far as they are here. o may be nil.
func (o *Object) upward(yield func(*Object) bool) {
	for n := 0; o != nil && n <= len(o.s.Objects); n++ { // own moves may have made a cycle, which the State will refuse
		if !yield(o) {
			return
		}
		o = o.s.Objects[o.At.Parent]
	}
}

// firstRow returns the row that the database makes for a new object.
func (o *Object) firstRow() (fields.Map, error) {
	o.s.Builder.Reset()
	if err := o.Instance.Entry(&o.s.Builder); err != nil {
		return nil, fmt.Errorf("repository: create %s: %w", o.Class, err)
	}
	values := o.s.Builder.Map()

	var pairs []fields.Pair
	for _, f := range persist.RowFields(o.Class) {
		value, given := values.Get(f.Number)
		if f.Number == decl.PlaceField {
			value = fields.AppendString(nil, o.At.String())
		} else if !given {
			value = f.Default
		}
		if value != nil && f.Kind == do.FieldState && f.Keywords.Has(fields.DB) {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
		}
	}
	return fields.MapOf(pairs...), nil
}

// childrenRunHere returns the children that this side runs, in the order of their ids.
func (o *Object) childrenRunHere() (children []*Object) {
	for _, byZone := range o.s.places[o.ID] {
		for _, set := range byZone {
			for child := range set {
				if child.Runs {
					children = append(children, child)
				}
			}
		}
	}
	return sortByID(children)
}

// anyBelow reports whether is holds for the object, or for a descendant that this side runs.
func (o *Object) anyBelow(is func(*Object) bool) bool {
	list := []*Object{o}
	for i := 0; i < len(list); i++ {
		if is(list[i]) {
			return true
		}

		// Own moves may have made a cycle, which the State will refuse.
		list = append(list, slices.DeleteFunc(list[i].childrenRunHere(), func(c *Object) bool { return c == o })...)
	}
	return false
}

// SaveOutsideChanges sends the changes that were made outside of handlers.
func (o *Object) SaveOutsideChanges() {
	o.UndoSuspect()
	ops, err := o.TakeChanges()
	if err != nil {
		o.s.Report(err)
		return
	}
	o.s.Writes.Emit(ops, &Write{})
}

// pending returns a field with open writes, or nil.
func (o *Object) pending(n fields.Number) *repository.Pending {
	if !o.Writes(n) {
		return nil
	}

	o.s.lane.book(o)
	return o.Pending.Field(n)
}

// Writes reports whether a field has an open write, a set in the lane, or a step that is not reported.
func (o *Object) Writes(n fields.Number) bool {
	if o.loan.owes() && o.loan.field.Number == n {
		return true
	}

	l := &o.s.lane
	for set := l.at(o.inLane); set != nil; set = l.at(set.previous) {
		if slices.ContainsFunc(set.old, func(x repository.OldValue) bool { return x.Field.Number == n }) {
			return true
		}
	}
	return o.Pending.Field(n) != nil
}
