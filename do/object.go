package do

import (
	"context"
	"errors"
	"fmt"
	"unsafe"
)

// ErrDetached is wrapped by errors about objects that are in no repository: not yet created, or deleted.
var ErrDetached = errors.New("object is in no repository")

// ErrNoField is wrapped by errors about a pointer that is no field of the object, or a field that the cluster's class does not
// have.
var ErrNoField = errors.New("no such field")

// Object is what every class embeds first. It connects the object with its repository. An object without a repository, because it
// is not yet created or was deleted, can be used, but its methods return zero values and errors that wrap ErrDetached. An object
// must not be copied, and must only be used on its repository's loop.
type Object struct {
	in *Instance // nil until bound by New or Bind
}

// Link, for otpd's own packages, is the repository behind an Object.
type Link interface {
	Save(o *Object) error
	Commit(ctx context.Context, o *Object) error
	Delete(o *Object) error
	Move(o *Object, to Location) error
	// SendEvent sends an event, or an update of a molecular field, with its encoded argument; to the normal audience if to is
	// zero. After an update, Instance.MarkSavedField marks the parts as saved.
	SendEvent(o *Object, f *Field, arg []byte, to Channel) error
	// Call sends a call and waits for the answer.
	Call(ctx context.Context, o *Object, f *Field, req []byte) (reply []byte, err error)
}

// ID returns the object's DoID, zero before it is created.
func (o *Object) ID() ID {
	if o.in == nil {
		return ID{}
	}
	return o.in.id
}

// Class returns the object's class: the cluster's once the object is in a repository. It is nil for an object that was not made
// by New.
func (o *Object) Class() *Class {
	if o.in == nil {
		return nil
	}
	return o.in.class
}

// Location is where the object is.
func (o *Object) Location() Location {
	if o.in == nil {
		return Location{}
	}
	return o.in.location
}

// Owner returns the channel of the session or AI that owns the object, zero if there is none or it is not known here.
func (o *Object) Owner() Channel {
	if o.in == nil {
		return Channel{}
	}
	return o.in.owner
}

// Version says how new this view of the object is.
func (o *Object) Version() Version {
	if o.in == nil {
		return Version{}
	}
	return o.in.version
}

// Save sends all changes since the last save as one atomic SET_FIELDS. Within a handler, they are sent when it returns nil. Save
// does not wait for the database.
func (o *Object) Save() error {
	l, err := o.link("save")
	if err != nil {
		return err
	}
	return l.Save(o)
}

// Commit is Save, and returns when the database has these and all earlier saved changes of the object. Changes that a handler has
// made to other objects are sent, too. If these are in its bundle, by Change, the database also has their stored changes.
//
// If the database rejects a value for good, because of a constraint on the table for example, only the commits that wait for that write
// fail. The value stays in memory and is logged. Later commits succeed without it.
func (o *Object) Commit(ctx context.Context) error {
	l, err := o.link("commit")
	if err != nil {
		return err
	}
	return l.Commit(ctx, o)
}

// Delete deletes the object and everything below it.
func (o *Object) Delete() error {
	l, err := o.link("delete")
	if err != nil {
		return err
	}
	return l.Delete(o)
}

// Move moves the object to another location.
func (o *Object) Move(to Location) error {
	l, err := o.link("move")
	if err != nil {
		return err
	}
	return l.Move(o, to)
}

// link returns the link to the repository.
func (o *Object) link(verb string) (Link, error) {
	if o.in == nil || o.in.link == nil {
		return nil, fmt.Errorf("do: %s %s: %w", verb, o.ID(), ErrDetached)
	}
	return o.in.link, nil
}

// IsSet reports whether a state field, given by pointer (&a.Pos), has a value. Required fields always have one. Others have one
// if they were set or are about to be. It returns false for a pointer that is no field.
func (o *Object) IsSet(field any) bool {
	in, i, err := o.find(field)
	if err != nil {
		return false
	}
	if in.plan.members[i].required() {
		return true
	}
	set, removed := in.change(i)
	return set || in.slots[i].set && !removed
}

// Unset removes the value of a state field, given by pointer. With the next save, a required field has its default again, and
// others have no value. A required field without a default cannot be unset.
func (o *Object) Unset(field any) error {
	in, i, err := o.find(field)
	if err != nil {
		return fmt.Errorf("do: unset: %w", err)
	}
	if m := &in.plan.members[i]; m.required() && m.field.Default == nil {
		return fmt.Errorf("do: unset %s of %s: %w: it is required and has no default", m.field, o.ID(), ErrNoField)
	}
	in.decode(i, in.initial(i))
	in.slots[i].touched, in.slots[i].unset, in.unsets = false, true, true
	in.distrust(i)
	return nil
}

// Touch makes the next save send a state field, given by pointer, even if its value has not changed.
func (o *Object) Touch(field any) error {
	in, i, err := o.find(field)
	if err != nil {
		return fmt.Errorf("do: touch: %w", err)
	}
	in.slots[i].touched = true
	in.distrust(i)
	return nil
}

// find returns the state field at a pointer.
func (o *Object) find(field any) (*Instance, int, error) {
	if o.in == nil {
		return nil, 0, fmt.Errorf("%w: the object was not made by New", ErrDetached)
	}
	p, rt, ok := pointerOf(field)
	if ok && uintptr(p) >= uintptr(o.in.base) {
		offset := uintptr(p) - uintptr(o.in.base)
		for i := range o.in.plan.members {
			if m := &o.in.plan.members[i]; m.offset == offset && m.rt == rt && m.field.Kind == FieldState {
				return o.in, i, nil
			}
		}
	}
	return nil, 0, fmt.Errorf("%w: %T does not point at a state field of %s", ErrNoField, field, o.in.class)
}

// handle is the first member of events, calls and molecular fields: it says which member of which object it is.
type handle struct {
	in *Instance
	m  *member
}

// ready returns what is needed to send.
func (h *handle) ready(verb string) (*Instance, *Field, error) {
	if h.in == nil {
		return nil, nil, fmt.Errorf("do: %s: %w: it was not made by New", verb, ErrDetached)
	}
	f := h.in.class.Field(h.m.field.Number)
	switch {
	case h.in.link == nil:
		return nil, nil, fmt.Errorf("do: %s %s of %s: %w", verb, h.m.field, h.in.id, ErrDetached)
	case f == nil:
		return nil, nil, fmt.Errorf("do: %s %s of %s: %w in the cluster's class", verb, h.m.field, h.in.id, ErrNoField)
	}
	return h.in, f, nil
}

// encode encodes and checks an argument, so that the sender gets the error that receivers would have (rule 71).
func (h *handle) encode(verb string, p unsafe.Pointer) ([]byte, error) {
	arg := h.in.widened(h.m, h.m.codec.Append(nil, p), nil)
	if err := h.in.declared(h.m).Check(arg); err != nil {
		return nil, fmt.Errorf("do: %s %s of %s: %w", verb, h.m.field, h.in.id, err)
	}
	return arg, nil
}

// Event is a member that is sent and not stored. T is its argument, a struct for several values. With of=A|B in its tag, it is a
// molecular field of the events A and B, and T is a struct with the members A and B, their arguments.
type Event[T any] struct{ handle }

// Send sends the event to its normal audience. Within a handler, it is sent when that returns nil.
func (e *Event[T]) Send(arg T) error { return e.SendTo(Channel{}, arg) }

// SendTo sends the event to one channel. Only AIs may do that.
func (e *Event[T]) SendTo(to Channel, arg T) error {
	in, f, err := e.ready("send")
	if err != nil {
		return err
	}
	b, err := e.encode("send", unsafe.Pointer(&arg))
	if err != nil {
		return err
	}
	return in.link.SendEvent(in.object, f, b, to)
}

// Call is a member that is sent to one process, which answers: the object's AI, with ownrecv its owner, or for an UberDOG a
// process that serves it.
type Call[Req, Res any] struct{ handle }

// Call sends the request and waits for the answer: a result or an error. Within a handler, it is a save point: earlier changes
// are sent before it. It waits until the deadline of ctx, but no longer than the timeout= in the tag. Without either it waits 10 s.
func (c *Call[Req, Res]) Call(ctx context.Context, req Req) (Res, error) {
	var res Res
	in, f, err := c.ready("call")
	if err != nil {
		return res, err
	}
	b, err := c.encode("call", unsafe.Pointer(&req))
	if err != nil {
		return res, err
	}
	reply, err := in.link.Call(ctx, in.object, f, b)
	if err != nil {
		return res, err
	}
	if in.longer {
		reply = reshaped(c.m.field.Reply, f.Reply, reply, nil)
	}
	if err := c.m.field.Reply.Bare().Check(reply); err != nil {
		return res, fmt.Errorf("do: call %s of %s: reply: %w", f, in.id, err)
	}
	_, err = c.m.reply.Decode(unsafe.Pointer(&res), reply)
	return res, err
}

// Molecular is a member that sets several state fields together (of=X|Y|Z).
type Molecular struct{ handle }

// Send sends the present values of the parts as one update with the number of the molecular field. After that they
// count as saved.
func (m *Molecular) Send() error {
	in, f, err := m.ready("send")
	if err != nil {
		return err
	}
	arg, err := in.appendMolecular(nil, m.m)
	if err != nil {
		return err
	}
	return in.link.SendEvent(in.object, f, arg, Channel{})
}

// Gone replaces a removed field, so that the fields after it keep their numbers.
type Gone struct{}
