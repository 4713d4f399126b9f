package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Place says where and how an object is created. The zero value of all but At is the usual choice.
type Place struct {
	At        do.Location
	ID        do.ID        // zero: a new one; a well-known one for a root
	Partition do.Partition // zero: the parent's, or a random one
	AI        do.Channel   // zero: this AI
	Owner     do.Channel   // zero: this AI
	NoAI      bool         // inherit the AI of the parent
}

// creations makes objects.
type creations struct {
	a          *AI
	partitions uint16 // of the cluster; new objects without a parent are spread over them
}

// Create creates an object for a Go object of a registered type, and gives it its id. It does not wait: Created does. Within
// a handler it leaves when the handler returns nil.
func (cs *creations) Create(target any, p Place) error {
	a := cs.a
	in, b, class, err := cs.creatable(target)
	if err == nil && p.AI.IsZero() && !p.NoAI {
		err = a.mistakes.refuseOverlooked(b, do.SideAI)
	}
	if err == nil {
		err = a.complete(b, in)
	}
	if err != nil {
		return fmt.Errorf("repository: create: %w", err)
	}
	id := p.ID
	if id.IsZero() {
		if id, err = cs.newID(p); err != nil {
			return err
		}
	}
	if a.objects[id] != nil {
		return fmt.Errorf("repository: create %s: %w", id, &wire.Error{Code: wire.CodeExists})
	}
	a.build.Reset()
	if err := in.Entry(&a.build); err != nil {
		return fmt.Errorf("repository: create: %w", err)
	}
	m := slices.Clone(a.build.Map())
	o := cs.newRecord(id, class, p, m)
	o.attach(in, b)
	in.MarkSaved()
	o.updateTarget()
	a.objects[id] = o
	a.addOps(o, op{kind: opCreate, o: o, fields: m, to: p.At})
	a.sched.drain()
	return nil
}

// sent is called when a write has left: the objects that it creates are generated.
func (cs *creations) sent(w *write) {
	a := cs.a
	for i := range w.ops {
		if w.ops[i].kind != opCreate {
			continue
		}
		a.reloads.askLater()
		w.ops[i].o.tell(Made, nil, nil, nil)
		a.mistakes.reportOverlooked(w.ops[i].o)
		w.ops[i].o.generate()
	}
}

// creatable checks that an object can be created for target.
func (cs *creations) creatable(target any) (*do.Instance, *do.Behaviour, *do.Class, error) {
	a := cs.a
	if !a.ready {
		return nil, nil, nil, ErrSchema
	}
	if a.failure != nil {
		return nil, nil, nil, a.failure
	}
	if err := a.onlyFields(); err != nil {
		return nil, nil, nil, err
	}
	b, err := a.cfg.Registry.BehaviourOf(target)
	if err != nil {
		return nil, nil, nil, err
	}
	in, err := do.Bind(target)
	if err != nil {
		return nil, nil, nil, err
	}
	if id := in.Object().ID(); !id.IsZero() && a.objects[id] != nil {
		return nil, nil, nil, fmt.Errorf("%s: %w", id, &wire.Error{Code: wire.CodeExists})
	}
	class := a.schema.Class(b.Class().Name())
	if class == nil {
		return nil, nil, nil, fmt.Errorf("%s: %w", b.Class(), ErrSchema)
	}
	return in, b, class, nil
}

func (cs *creations) newRecord(id do.ID, class *do.Class, p Place, m fields.Map) *object {
	a := cs.a
	o := a.newObject(id, class)
	o.creating, o.at = new(creation), p.At
	if o.ai = p.AI; o.ai.IsZero() && !p.NoAI {
		o.ai = a.channel
	}
	if o.owner = p.Owner; o.owner.IsZero() && !p.NoAI {
		o.owner = a.channel
	}
	o.runs, o.owned = o.ai == a.channel, o.owner == a.channel
	for _, f := range class.Stored() {
		if v, ok := m.Get(f.Number); ok {
			o.vals[f.Slot] = bytes.Clone(v)
		} else if f.Keywords.Has(fields.Required) {
			o.vals[f.Slot] = bytes.Clone(f.Initial())
		}
	}
	return o
}

// newID makes an id in the partition of the parent, or in a random one without a parent.
func (cs *creations) newID(p Place) (do.ID, error) {
	a := cs.a
	if a.cfg.Random == nil {
		return do.ID{}, errors.New("repository: create: no source of ids")
	}
	part := p.Partition
	if part == 0 {
		part = p.At.Parent.Partition()
	}
	if part == 0 {
		part = do.Partition(a.cfg.Random()%uint64(max(1, cs.partitions))) + 1
	}
	return do.NewID(part, a.now/1e6, a.cfg.Random()), nil
}

// creation is a Create without an answer.
type creation struct {
	waiting waitlist
	err     error
}

// answered settles a Create. If the link was lost, the State will say whether it has the object.
func (cs *creations) answered(o *object, err error) {
	a := cs.a
	c, entered := o.creating, !o.version.IsZero()
	o.creating = nil
	if errors.Is(err, wire.CodeLinkLost) {
		if errors.Is(err, wire.CodeUnknown) { // otherwise it was never sent
			err = &wire.Error{Code: wire.CodeUnknown}
		}
		o.endIfUnreferenced()
	} else if err != nil {
		o.runs, o.owned, o.visible = false, false, false
		o.end(Delete)
		// It may be this AI's: from a Create that seemed to have failed, or from this one, of which one State had not heard yet.
		if errors.Is(err, wire.CodeExists) || errors.Is(err, wire.CodeUnknown) && entered {
			a.send(do.ObjectChannel(o.id), &wire.AskHeld{Owners: []do.Channel{a.channel}, AI: a.channel, DOs: []do.ID{o.id}})
		}
	} else {
		if o.doubt != nil && o.doubt.linkLost {
			a.reloads.askAgain() // it was not there when it was asked for
		}
		o.endIfUnreferenced()
		a.mistakes.checkParent(o)
	}
	c.err = err
	c.waiting.wake(&a.State)
}

// Created waits until the State has answered the Create of an object. It is a save point.
func (cs *creations) Created(ctx context.Context, x *do.Object) error {
	a := cs.a
	o, err := a.record(x, "await")
	if err != nil {
		return err
	}
	if err := a.savePoint("await " + o.id.String()); err != nil {
		return err
	}
	c := o.creating
	if c == nil {
		return nil
	}
	if err := c.waiting.until(&a.State, ctx, "create "+o.String(), func() bool { return o.creating != c }); err != nil {
		return unknown(err)
	}
	return c.err
}

// CreateWait is Create, and waits for the State's answer. In dev mode it fails if the parent does not exist.
func (cs *creations) CreateWait(ctx context.Context, target any, p Place) error {
	a := cs.a
	if _, err := a.sched.handler(); err != nil {
		return fmt.Errorf("repository: create: %w", err)
	}
	if a.cfg.Dev {
		if err := a.mistakes.checkParentExists(ctx, p.At.Parent); err != nil {
			return err
		}
	}
	if err := cs.Create(target, p); err != nil {
		return err
	}
	in, err := do.Bind(target)
	if err != nil {
		return err
	}
	if err := cs.Created(ctx, in.Object()); err != nil {
		return fmt.Errorf("repository: create %s %s: %w", in.Object().Class(), in.Object().ID(), err)
	}
	return nil
}

// Stored creates the row of an object that is not active, and waits.
func (cs *creations) Stored(ctx context.Context, target any, p Place) (do.ID, error) {
	a := cs.a
	in, _, class, err := cs.creatable(target)
	if err != nil {
		return do.ID{}, fmt.Errorf("repository: create stored: %w", err)
	}
	id := p.ID
	if id.IsZero() {
		if id, err = cs.newID(p); err != nil {
			return do.ID{}, err
		}
	}
	a.build.Reset()
	if err := in.Entry(&a.build); err != nil {
		return do.ID{}, fmt.Errorf("repository: create stored: %w", err)
	}
	m := a.build.Map().Filter(func(n fields.Number) bool {
		f := class.Field(n)
		return f != nil && f.Keywords.Has(fields.DB)
	})
	m = slices.Clone(m)
	return id, a.ask(ctx, "create stored "+id.String(), do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBCreate{Context: c, DO: id, Class: class.Number(), Fields: m}
	})
}
