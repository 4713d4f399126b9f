package clientcore

import (
	"container/list"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
)

// Object is the record of an object that the client sees, owns or was told of.
type Object struct {
	repository.Record
	c *Client

	Declared bool // known without being seen (rule 89)
	Deferred bool // its OnGenerate waits for its turn
	Timing   Timing

	generated  bool       // OnGenerate has run, or is queued
	generation *loop.Gate // opens when a deferred OnGenerate is queued; nil: it has never been deferred
	ownerView  *ownerView // nil: the game has no type for owners, or does not own it

	alias  uint32                   // by which the agent refers to it
	grants []fields.Number          // fields that the client may set beyond their keywords
	bases  map[fields.Number][]byte // of patches: the last large maps and lists that came on the stream

	moves        int         // moves without an answer
	confirmedAt  do.Location // the location that the server told last, while there are such moves
	latestOut    latestOut
	setsOnStream int // open sets on the stream; latest values follow them there

	usedBy  uint64              // the number of the last handler that used it
	tracked *list.Element       // its place in untracked.queue; nil: it has none
	timers  map[*Timer]struct{} // that end with it
}

// Timing is what the agent has said about an object: see wire.ClientIntervals and wire.ClientInputsWait.
type Timing struct {
	Interval uint16 // milliseconds
	Wait     uint16 // of its inputs, in milliseconds
	WaitAt   int64  // when that was said
}

// Related reports whether the client has more to do with the object than a declaration, which brings no values.
func (o *Object) Related() bool { return o.Visible || o.Owned || o.UberDOG }

// newObject adds a record without values or a Go object to the table.
func (c *Client) newObject(id do.ID, class *do.Class) *Object {
	o := &Object{c: c, Record: repository.NewRecord(id, class)}
	c.Objects[id] = o
	return o
}

// enter adds an object to the table, or applies the entry to the object that is there (rule 157). The order for a new
// object is: required fields, OnGenerate, other fields (rule 156).
func (c *Client) enter(e repository.Entry, mark func(o *Object)) (*Object, error) {
	o := c.Objects[e.ID]
	if o != nil && o.IsBefore(e.Version) {
		// This is another life of the same id. The earlier one has ended unnoticed (rule 78).
		o.end(repository.Delete)
		o = nil
	}

	fresh := o == nil
	if fresh {
		class, err := repository.ClassOf(c.ClusterSchema, e.Class)
		if err != nil {
			return nil, err
		}
		o = c.newObject(e.ID, class)
		if restored := o.restoreTarget(e.Version.Inc); !restored {
			o.createTarget()
		}
	} else if o.Declared && !o.generated {
		fresh = true
		o.clearValues() // the entry replaces what the client wrote while the object was only declared
	}

	mark(o)
	o.Enter(e, fresh)
	o.setLocation(e.At)
	o.updateTarget()
	if !fresh {
		o.applyEntry(e)
		return o, nil
	}

	e.Again = false
	o.EachEntryValue(e, func(f *do.Field) bool { return f.Keywords.Has(fields.Required) }, o.applyRemote)
	o.generate()
	c.Scheduler.Enqueue(loop.Runnable{Step: func() { o.completeEntry(e) }})
	return o, nil
}

// completeEntry applies the fields of an entry that follow OnGenerate. Values that OnGenerate has set, or that are in
// flight, stay. The entry's become the confirmed ones.
func (o *Object) completeEntry(e repository.Entry) {
	if o.Gone {
		return
	}

	o.EachEntryValue(e, func(f *do.Field) bool {
		return !f.Keywords.Has(fields.Required) && (o.Values[f.Slot] == nil || o.Pending.Field(f.Number) != nil)
	}, o.applyRemote)
	o.tell(repository.Entered, nil, nil, nil)
}

// clearValues unsets fields without open writes.
func (o *Object) clearValues() {
	for _, f := range o.Class.Stored() {
		if o.Values[f.Slot] != nil && o.Pending.Field(f.Number) == nil {
			o.store(f, nil)
		}
	}
}

// behaviourFor returns the game's behaviour for the object on one side, or nil.
func (o *Object) behaviourFor(side do.Side) *binding.Behaviour {
	if o.c.Config.Registry == nil {
		return nil
	}
	return binding.BehaviourFor(o.c.Config.Registry, o.Class.Name(), side)
}

// createTarget makes the Go object, if the game has a type for the class.
func (o *Object) createTarget() {
	b := o.behaviourFor(do.SideClient)
	if b == nil {
		return
	}

	in, err := b.New()
	if err != nil {
		o.c.Report(fmt.Errorf("repository: enter %s: %w", o, err))
		return
	}
	o.attach(in, b)
}

// attach gives the record its Go object.
func (o *Object) attach(in *binding.Instance, b *binding.Behaviour) {
	o.Instance, o.Behaviour = in, b
	in.Attach(o.ID, o.Class, o.c)
	o.c.types.add(o)
}

// runLifeHandler runs OnGenerate, OnDisable or OnDelete, if the game has it.
func (o *Object) runLifeHandler(l repository.Life) {
	if !l.IsHandledBy(o.Behaviour) {
		return
	}

	h := &handler{what: l.String(), object: o, task: l.Task(o.Behaviour, o.Instance), ofLife: true}
	if o.Gone {
		h.deadline = o.c.Now() + int64(repository.LastTime)
	}
	o.c.spawn(h)
}

// end takes an object out of the table and runs OnDisable, if it may come back, or OnDelete, if it is gone for good.
func (o *Object) end(l repository.Life) {
	if o.Gone {
		return
	}

	o.tell(l.Turn(), nil, nil, nil)
	o.ownerView.end(l)
	o.remove()
	if o.generated {
		o.runLifeHandler(l)
	}

	if l == repository.Disable {
		o.c.cache.add(o)
	} else {
		o.c.cache.take(o.ID)
	}
}

// remove takes an object out of the table without running handlers.
func (o *Object) remove() {
	c := o.c
	for t := range o.timers {
		c.StopTimer(t)
	}

	o.Gone, o.Visible, o.Owned, o.Declared = true, false, false, false
	delete(c.Objects, o.ID)
	delete(c.everOwned, o)
	c.untracked.remove(o)
	if o.Instance != nil {
		c.types.remove(o)
		o.Instance.Detach()
	}
}

// tell reports an event to Config.Mirror and Config.Heard.
func (o *Object) tell(t repository.Turn, f *do.Field, old, value []byte) {
	if m := o.c.Config.Mirror; m != nil {
		m.Hear(o, t, f, value)
	}
	o.Tell(o.c.Config.Heard, t, f, old, value)
}
