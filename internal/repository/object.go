package repository

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/rules/serials"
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

// Object is the record of an object that this repository sees, owns or runs. It has a pointer to its State, since its
// changes run handlers and send messages.
type Object struct {
	// A tick reads these and the profile of each object, so they lie together.
	s        *State
	Instance *binding.Instance // the Go object; nil: the game has no type for the class
	Gone     bool              // not in the table any more
	Deferred bool              // its OnGenerate waits for its turn

	ungenerated bool     // its OnGenerate or OnRunHere was parked, and has not ended
	departing   bool     // a handler lets it leave memory: see leaving.go
	remover     *Handler // has asked for it to leave memory; nil: none has
	hasCrossed  bool     // it has been in another location since it came here

	slow slowWalk

	stray strayEntry
	profile

	Behaviour *binding.Behaviour // handlers of inst
	OwnerView *ownerView         // nil: the game has no type for owners, or does not own it
	Filled    do.Version         // of the last entry with all values that this side may see

	Values       [][]byte      // values by slot of the class, as this side has saved them; nil: unset
	Pending      pendingFields // fields with open writes
	ahead        aheadFields
	moving       moving
	Unanswered   []*Write    // the open writes that concern it, in order, each once for each of its ops
	inLane       laneSeq     // instead of those: its last set in the lane; 0: none
	loan         *loan       // nil: it has made no step that could bypass its State
	open         *openWrites // others that concern it; nil: there never were any
	deleting     bool        // this side is deleting it
	doomed       bool        // its parent was deleted: see HideBelow
	place        placeEntry
	zone         zoneEntry
	residence    residence
	undecided    int           // its handlers in State.undecided
	handBack     *handBack     // nil: its State is not waiting for one
	inputs       *inputs       // nil: this side has never been its AI, or the class has none
	trail        *trail        // nil unless this side is an AI process, and the position is timed
	attached     uint64        // State.attached when it got its Go object
	usedBy       uint64        // number of the last handler that used it
	Serials      latestSerials // of latest values
	LatestOut    LatestOut
	SetsOnStream int // a client's open sets on the stream; latest values follow them there

	Bases map[fields.Number][]byte // of a client's patches: the last large maps and lists that came on the stream

	Timing Timing // of a client's object

	Alias           uint32              // by which the client's agent refers to it
	Grants          []fields.Number     // fields that a client may set beyond their keywords
	RanAtEnd        bool                // this side was its AI when it went
	RanBefore       bool                // this side was its AI, and has the values of that time
	OwnAI           bool                // this side is its AI, and knows that this is not inherited
	LastHandlerDone bool                // OnDisable or OnDelete has ended
	Unconfirmed     bool                // it went while its State had not answered after a lost link
	RowVersion      uint32              // of its row, if it ended because it is only in the database any more
	Generated       bool                // OnGenerate has run, or is queued
	generation      *loop.Gate          // opens when a Deferred OnGenerate is queued; nil: it has never been Deferred
	held            *Write              // what ticks have changed and not sent yet; nil: nothing
	timers          map[*Timer]struct{} // that end with it
	backlog         *backlog            // nil: no handler with its goods has ever waited for a zone
	Doubt           *doubt              // nil: its present values are known, but for open writes
}

// Timing is what a client's agent has said about an object: see wire.ClientIntervals and wire.ClientInputsWait.
type Timing struct {
	Interval uint16 // milliseconds
	Wait     uint16 // of its inputs, in milliseconds
	WaitAt   int64  // when that was said
}

// profile is what this side knows of an object besides its values: what it is, where it is, and why it is here.
type profile struct {
	Visible  bool // in an interest
	Owned    bool // this side owns it
	Declared bool // known to a client without being seen (rule 89)
	Runs     bool // this side is its AI
	UberDOG  bool // it has no State
	At       do.Location
	ID       do.ID
	Class    *do.Class // of the cluster's schema
	AI       do.Channel
	Owner    do.Channel
	Version  do.Version
	Creating *Creation // nil: its Create is answered, or it was not made here
}

// Pending is a field with open writes. Meanwhile, values that others set only replace the confirmed one. When the last write
// is settled, the field gets the confirmed value: the newest that the State has told, in its order.
type Pending struct {
	Number       fields.Number
	Count        int        // open writes
	Confirmed    []byte     // nil: unset
	foreignSince bool       // somebody else has set the field since
	at           do.Version // version of confirmed, as far as this side learns it
	lastOwn      uint64     // number of the last own write that was confirmed
}

// after reports whether the confirmed value is newer than version v of the same object. The answer to a commit may come
// late.
func (p *Pending) after(v do.Version) bool { return p.at.Inc == v.Inc && p.at.Compare(v) > 0 }

// aheadFields has the versions at which bundles over several shards have set fields. Their coordinator's answer can overtake older entries
// and updates from the object's own State, which must not bring back the values before.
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

// latestSerials are the serials of the latest values that were received.
type latestSerials struct {
	base  uint16 // of the last entry, for fields that are not in heard
	heard serials.List
}

// Absent returns a record that stands for an object which is not here, to address an answer through its State.
func (s *State) Absent(id do.ID) *Object { return &Object{s: s, profile: profile{ID: id}} }

// NewObject makes a record without values. It is not in the table yet.
func (s *State) NewObject(id do.ID, class *do.Class) *Object {
	return &Object{s: s, profile: profile{ID: id, Class: class}, Values: make([][]byte, len(class.Stored()))}
}

func (p *profile) String() string { return p.Class.Name() + " " + p.ID.String() }

// referenced reports whether there is a reason to keep the object in the table.
func (p *profile) referenced() bool { return p.Related() || p.Declared }

// Related reports whether this side has more to do with the object than a declaration, which brings no values.
func (p *profile) Related() bool {
	return p.Visible || p.Owned || p.Runs || p.Creating != nil || p.UberDOG
}

// Channel returns where the object's messages go: to its State, or to a process that serves the UberDOG.
func (p *profile) Channel() do.Channel {
	if p.UberDOG {
		return do.UberDOG(p.ID)
	}
	return do.ObjectChannel(p.ID)
}

// Relation returns what this side is to the object. Keywords use it to say what this side is told and may set.
func (p *profile) Relation() (r fields.Relation) {
	if p.Visible {
		r = fields.Views
	}
	if p.Owned {
		r |= fields.Owns
	}
	if p.Runs {
		r |= fields.Runs
	}
	return r
}

// IsBefore reports whether v is of a later life of the same id, so that the life here has ended unnoticed (rule 78).
func (p *profile) IsBefore(v do.Version) bool { return p.Version.Inc != 0 && v.Inc > p.Version.Inc }

// pendingFields are the fields of an object with open writes: few, so a slice.
type pendingFields []Pending

// Field returns a field with open writes, or nil.
func (p pendingFields) Field(n fields.Number) *Pending {
	for i := range p {
		if p[i].Number == n {
			return &p[i]
		}
	}
	return nil
}

// Begin counts an open write of a field. old is the value before the first of them.
func (p *pendingFields) Begin(n fields.Number, old []byte) {
	if x := p.Field(n); x != nil {
		x.Count++
		return
	}
	*p = slices.Grow(*p, 1)[:len(*p)+1]
	x := &(*p)[len(*p)-1]
	if old != nil {
		old = append(x.Confirmed[:0], old...) // End has left its memory there
	}
	*x = Pending{Number: n, Count: 1, Confirmed: old}
}

// End takes one open write of a field back. After the last of them it returns the confirmed value, which is valid until the next Begin.
func (p *pendingFields) End(n fields.Number) (confirmed []byte, last bool) {
	x := p.Field(n)
	if x == nil {
		return nil, false
	}
	if x.Count--; x.Count > 0 {
		return nil, false
	}
	confirmed = x.Confirmed
	*p = slices.DeleteFunc(*p, func(x Pending) bool { return x.Number == n })
	if cap(confirmed) <= reuseMost {
		(*p)[:len(*p)+1][len(*p)].Confirmed = confirmed
	}
	return confirmed, true
}

// reuseMost is the size of the largest value whose memory is kept for the next write.
const reuseMost = 256

// Accept reports whether a serial of a latest field is newer than what was heard, and remembers it.
func (l *latestSerials) Accept(n fields.Number, serial uint16) bool {
	if !l.heard.Has(n) && !serials.Newer(serial, l.base) || !l.heard.Accept(n, serial) {
		return false
	}
	l.base = serials.Follow(l.base, serial)
	return true
}

// Reset is told of an entry with a serial. Datagrams may have overtaken it: what is newer stays, unless the entry begins
// another view of the object.
func (l *latestSerials) Reset(serial uint16, fresh bool) {
	l.base = serial
	l.heard = slices.DeleteFunc(l.heard, func(h wire.WrittenField) bool { return fresh || !serials.Newer(h.Serial, serial) })
}

// SetTruth makes the value of an answer the confirmed one of a field with open writes. now is the object's counter of latest
// values: it shows whether a datagram has brought a newer value before the answer. 0: not told.
func (o *Object) SetTruth(pd *Pending, f *do.Field, value []byte, now uint16) {
	if now != 0 && f.Keywords.Has(fields.Latest) && !o.Serials.Accept(f.Number, now) {
		return
	}
	pd.Confirmed = append(pd.Confirmed[:0], value...)
}

// UpdateTarget updates location, owner and version in the Go object.
func (o *Object) UpdateTarget() {
	o.touchMirror()
	o.ReindexZone()
	if o.Instance != nil {
		o.Instance.SetLocation(o.At)
		o.Instance.SetOwner(o.Owner)
		o.Instance.SetVersion(o.Version)
	}
	o.OwnerView.update()
}

// Store sets a stored field, or unsets it if value is nil, in the record and in the Go object.
func (o *Object) Store(f *do.Field, value []byte) {
	o.pending(f.Number) // the answer to an open write has to put its value back
	o.noteReveal(f, value)
	o.valueChanged(f)
	o.touchMirror()
	old := o.Values[f.Slot]
	if value == nil {
		o.Values[f.Slot] = nil
		if o.Instance != nil {
			o.Instance.Forget(f.Number)
		}
		return
	}
	o.Values[f.Slot] = append(old[:0], value...)
	if o.Instance == nil {
		return
	}
	if _, _, err := o.Instance.Apply(f.Number, o.Values[f.Slot]); err != nil {
		o.s.Report(fmt.Errorf("repository: apply %s of %s: %w", f.Name, o.ID, err))
	}
	if o.trail.isOf(f) {
		o.addSample()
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
	out := make([]ObjectView, 0, len(s.Objects))
	for _, o := range s.Sorted() {
		out = append(out, o.toView())
	}
	return out
}

// ViewOf returns a copy of one object, or false.
func (s *State) ViewOf(id do.ID) (ObjectView, bool) {
	o := s.Objects[id]
	if o == nil {
		return ObjectView{}, false
	}
	return o.toView(), true
}

func (o *Object) toView() ObjectView {
	v := ObjectView{
		ID: o.ID, Class: o.Class, Location: o.At, Version: o.Version,
		Visible: o.Visible, Owned: o.Owned, AI: o.Runs, Declared: o.Declared,
		Pending: len(o.Pending) > 0 || o.inLane != 0 || o.moving.count > 0 || o.Creating != nil,
	}
	for _, f := range o.Class.Stored() {
		if val := o.Values[f.Slot]; val != nil {
			v.Fields = append(v.Fields, fields.Pair{Number: f.Number, Value: bytes.Clone(val)})
		}
	}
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

// Renew raises the version by a message that the location was not sent.
func (o *Object) Renew(v do.Version) {
	if v.Compare(o.Version) <= 0 {
		return
	}
	if o.Version = v; o.Instance != nil {
		o.Instance.SetVersion(v)
	}
	o.OwnerView.update()
}

// ConfirmedLocation returns the location that the State told last.
func (o *Object) ConfirmedLocation() do.Location {
	if o.moving.count > 0 {
		return o.moving.confirmed
	}
	return o.At
}

// LatestOut are an object's latest values that a client has set and that are not acknowledged, oldest first. The client
// waits for the newest of each field. Superseded ones are kept: if the newest is refused, they are what was set.
type LatestOut struct {
	Serial uint16 // the last serial given: this side's counter for the object
	Sent   []SentLatest
}

// SentLatest is a latest value that was sent.
type SentLatest struct {
	Field      *do.Field
	Serial     uint16
	Value      []byte
	At         int64 // when it was sent
	OnStream   bool  // sent reliably, and never repeated
	Superseded bool  // a newer value of the field follows: it is not repeated, and nothing waits for it
}
