package repository

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/serials"
	"github.com/otpd/otpd/wire"
)

// Life is a turn in an object's life in one view.
type Life uint8

// The turns. An object that entered has exactly one of Disable and Delete at its end.
const (
	Generate Life = iota // it entered the view
	Disable              // it left the view and may come back
	Delete               // it is gone from the world
)

var lifeNames = [...]string{Generate: "OnGenerate", Disable: "OnDisable", Delete: "OnDelete"}

// object is the record of an object that this repository sees, owns or runs. It has a pointer to its State, since its
// changes run handlers and send messages.
type object struct {
	s *State
	profile
	inst      *do.Instance  // the Go object; nil: the game has no type for the class
	behaviour *do.Behaviour // handlers of inst
	view      *ownerView    // nil: the game has no type for owners, or does not own it
	filled    do.Version    // of the last entry with all values that this side may see

	vals         [][]byte      // values by slot of the class, as this side has saved them; nil: unset
	pending      pendingFields // fields with open writes
	moving       moving
	unanswered   []*write // the open writes that concern it, in order, each once for each of its ops
	deleting     bool     // this side is deleting it
	stray        strayEntry
	zone         zoneEntry
	usedBy       uint64        // number of the last handler that used it
	serials      latestSerials // of latest values
	latest       latestOut
	setsOnStream int // a client's open sets on the stream; latest values follow them there

	alias            uint32          // by which the client's agent refers to it
	grants           []fields.Number // fields that a client may set beyond their keywords
	ranAtEnd         bool            // this side was its AI when it went
	ranBefore        bool            // this side was its AI, and has the values of that time
	lastHandlerDone  bool            // OnDisable or OnDelete has ended
	unconfirmed      bool            // it went while its State had not answered after a lost link
	rowVersion       uint32          // of its row, if it ended because it is only in the database any more
	gone             bool            // not in the table any more
	generated        bool            // OnGenerate has run, or is queued
	deferred         bool            // its OnGenerate waits for its turn
	deferredHandlers []*activity     // wait for that
	doubt            *doubt          // nil: its present values are known, but for open writes
}

// profile is what this side knows of an object besides its values: what it is, where it is, and why it is here.
type profile struct {
	id       do.ID
	class    *do.Class // of the cluster's schema
	at       do.Location
	ai       do.Channel
	owner    do.Channel
	version  do.Version
	creating *creation // nil: its Create is answered, or it was not made here
	visible  bool      // in an interest
	owned    bool      // this side owns it
	declared bool      // known to a client without being seen (rule 89)
	runs     bool      // this side is its AI
	uberdog  bool      // it has no State
}

// pending is a field with open writes. Meanwhile, values that others set only replace the confirmed one. When the last write
// is settled, the field gets the confirmed value: the newest that the State has told, in its order.
type pending struct {
	number       fields.Number
	count        int        // open writes
	confirmed    []byte     // nil: unset
	foreignSince bool       // somebody else has set the field since
	at           do.Version // version of confirmed, as far as this side learns it
	lastOwn      uint64     // number of the last own write that was confirmed
}

// after reports whether the confirmed value is newer than version v of the same object. The answer to a commit may come
// late.
func (p *pending) after(v do.Version) bool { return p.at.Inc == v.Inc && p.at.Compare(v) > 0 }

// moving is the same for the location.
type moving struct {
	count     int
	confirmed do.Location
}

// latestSerials are the serials of the latest values that were received.
type latestSerials struct {
	base  uint16 // of the last entry, for fields that are not in heard
	heard serials.List
}

func (s *State) newObject(id do.ID, class *do.Class) *object {
	return &object{s: s, profile: profile{id: id, class: class}, vals: make([][]byte, len(class.Stored()))}
}

func (p *profile) String() string { return p.class.Name() + " " + p.id.String() }

// referenced reports whether there is a reason to keep the object in the table.
func (p *profile) referenced() bool { return p.related() || p.declared }

// related reports whether this side has more to do with the object than a declaration, which brings no values.
func (p *profile) related() bool {
	return p.visible || p.owned || p.runs || p.creating != nil || p.uberdog
}

// channel returns where the object's messages go: to its State, or to a process that serves the UberDOG.
func (p *profile) channel() do.Channel {
	if p.uberdog {
		return do.UberDOG(p.id)
	}
	return do.ObjectChannel(p.id)
}

// relation returns what this side is to the object. Keywords use it to say what this side is told and may set.
func (p *profile) relation() (r fields.Relation) {
	if p.visible {
		r = fields.Views
	}
	if p.owned {
		r |= fields.Owns
	}
	if p.runs {
		r |= fields.Runs
	}
	return r
}

// isBefore reports whether v is of a later life of the same id, so that the life here has ended unnoticed (rule 78).
func (p *profile) isBefore(v do.Version) bool { return p.version.Inc != 0 && v.Inc > p.version.Inc }

// pendingFields are the fields of an object with open writes: few, so a slice.
type pendingFields []pending

// field returns a field with open writes, or nil.
func (p pendingFields) field(n fields.Number) *pending {
	for i := range p {
		if p[i].number == n {
			return &p[i]
		}
	}
	return nil
}

// begin counts an open write of a field. old is the value before the first of them.
func (p *pendingFields) begin(n fields.Number, old []byte) {
	if x := p.field(n); x != nil {
		x.count++
		return
	}
	*p = append(*p, pending{number: n, count: 1, confirmed: bytes.Clone(old)})
}

// end takes one open write of a field back. After the last of them it returns the confirmed value.
func (p *pendingFields) end(n fields.Number) (confirmed []byte, last bool) {
	x := p.field(n)
	if x == nil {
		return nil, false
	}
	if x.count--; x.count > 0 {
		return nil, false
	}
	confirmed = x.confirmed
	*p = slices.DeleteFunc(*p, func(x pending) bool { return x.number == n })
	return confirmed, true
}

// accept reports whether a serial of a latest field is newer than what was heard, and remembers it.
func (l *latestSerials) accept(n fields.Number, serial uint16) bool {
	if !l.heard.Has(n) && !serials.Newer(serial, l.base) || !l.heard.Accept(n, serial) {
		return false
	}
	l.base = serials.Follow(l.base, serial)
	return true
}

// reset is told of an entry with a serial. Datagrams may have overtaken it: what is newer stays, unless the entry begins
// another view of the object.
func (l *latestSerials) reset(serial uint16, fresh bool) {
	l.base = serial
	l.heard = slices.DeleteFunc(l.heard, func(h wire.WrittenField) bool { return fresh || !serials.Newer(h.Serial, serial) })
}

// setTruth makes the value of an answer the confirmed one of a field with open writes. now is the object's counter of latest
// values: it shows whether a datagram has brought a newer value before the answer. 0: not told.
func (o *object) setTruth(pd *pending, f *do.Field, value []byte, now uint16) {
	if now != 0 && f.Keywords.Has(fields.Latest) && !o.serials.accept(f.Number, now) {
		return
	}
	pd.confirmed = append(pd.confirmed[:0], value...)
}

// updateTarget updates location, owner and version in the Go object.
func (o *object) updateTarget() {
	o.reindexZone()
	if o.inst != nil {
		o.inst.SetLocation(o.at)
		o.inst.SetOwner(o.owner)
		o.inst.SetVersion(o.version)
	}
	o.view.update()
}

// store sets a stored field, or unsets it if value is nil, in the record and in the Go object.
func (o *object) store(f *do.Field, value []byte) {
	old := o.vals[f.Slot]
	if value == nil {
		o.vals[f.Slot] = nil
		if o.inst != nil {
			o.inst.Forget(f.Number)
		}
		return
	}
	o.vals[f.Slot] = append(old[:0], value...)
	if o.inst == nil {
		return
	}
	if _, _, err := o.inst.Apply(f.Number, o.vals[f.Slot]); err != nil {
		o.s.report(fmt.Errorf("repository: apply %s of %s: %w", f.Name, o.id, err))
	}
}

// ObjectView is a copy of what a repository has of an object, for tests and tools.
type ObjectView struct {
	ID       do.ID
	Class    *do.Class
	Location do.Location
	Version  do.Version
	Visible  bool // in an interest
	Owned    bool
	AI       bool          // this side is its AI
	Declared bool          // known without being seen
	Pending  bool          // own writes are not settled
	Fields   []fields.Pair // every value that is set, ascending by number
}

// View returns copies of all objects in the order of their ids.
func (s *State) View() []ObjectView {
	out := make([]ObjectView, 0, len(s.objects))
	for _, o := range s.sorted() {
		out = append(out, o.toView())
	}
	return out
}

// ViewOf returns a copy of one object, or false.
func (s *State) ViewOf(id do.ID) (ObjectView, bool) {
	o := s.objects[id]
	if o == nil {
		return ObjectView{}, false
	}
	return o.toView(), true
}

func (o *object) toView() ObjectView {
	v := ObjectView{
		ID: o.id, Class: o.class, Location: o.at, Version: o.version,
		Visible: o.visible, Owned: o.owned, AI: o.runs, Declared: o.declared, Pending: len(o.pending) > 0 || o.moving.count > 0 || o.creating != nil,
	}
	for _, f := range o.class.Stored() {
		if val := o.vals[f.Slot]; val != nil {
			v.Fields = append(v.Fields, fields.Pair{Number: f.Number, Value: bytes.Clone(val)})
		}
	}
	return v
}

// sorted returns all objects in the order of their ids.
func (s *State) sorted() []*object {
	return sortByID(slices.Collect(maps.Values(s.objects)))
}
