package aicore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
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
	s          *State
	partitions uint16 // of the cluster; new objects without a parent are spread over them
}

// Create creates an object for a Go object of a registered type, and gives it its id. It does not wait: Created does. Within
// a handler it leaves when the handler returns nil.
func (cs *creations) Create(target any, p Place) error {
	return cs.s.NoteFailure(do.ID{}, cs.create(target, p))
}

func (cs *creations) create(target any, p Place) error {
	s := cs.s
	in, b, class, err := cs.creatable(target)
	if err == nil && p.AI.IsZero() && !p.NoAI {
		err = s.mistakes.refuseOverlooked(b, do.SideAI)
	}
	if err == nil {
		err = s.CompleteTarget(b, in)
	}
	if err != nil {
		return fmt.Errorf("repository: create: %w", err)
	}
	err = cmp.Or(binding.CheckActive(s.Config.Registry, class.Name()), in.CheckDefaults(false), s.checkPool(p, class))
	if err != nil {
		return s.Refuse(fmt.Errorf("repository: create %s: %w", class, err))
	}
	p = s.substitutes.suit(p, class.Number())
	id := cmp.Or(p.ID, s.InsertedAs(in.Object()))
	if id.IsZero() {
		if id, err = cs.newID(p); err != nil {
			return err
		}
	}
	if s.Objects[id] != nil {
		return fmt.Errorf("repository: create %s: %w", id, &wire.Error{Code: wire.CodeExists})
	}
	if p.At, err = s.CellOfNew(in, p.At); err != nil {
		return fmt.Errorf("repository: create %s: %w", class, err)
	}
	s.StampNew(in)
	s.Builder.Reset()
	if err := in.Entry(&s.Builder); err != nil {
		return fmt.Errorf("repository: create: %w", err)
	}
	m := slices.Clone(s.Builder.Map())
	if err = s.Waking.put(nil, p.At); err == nil {
		err = cs.createRow(id, class, p)
	}
	if err != nil {
		return fmt.Errorf("repository: create %s: %w", class, err)
	}
	if err := s.CheckMayInsert(b); err != nil {
		return err
	}
	s.WatchOriginals(in)
	o := cs.newRecord(id, class, p, m)
	o.Attach(in, b)
	in.MarkSaved()
	o.UpdateTarget()
	s.Objects[id] = o
	s.restorer.noteCreation(s.running(), o, p)
	s.AddOps(o, Op{Kind: OpCreate, Object: o, Fields: m, To: p.At})
	s.Scheduler.Drain()
	return nil
}

// sent is called when a write has left: the objects that it creates are generated.
func (cs *creations) sent(w *Write) {
	s := cs.s
	for i := range w.Ops {
		if w.Ops[i].Kind != OpCreate {
			continue
		}
		s.reloads.askLater()
		w.Ops[i].Object.Tell(repository.Made, nil, nil, nil)
		s.mistakes.reportOverlooked(w.Ops[i].Object)
		w.Ops[i].Object.Generate()
		w.Ops[i].Object.BeginTenure()
		s.loadFields.check(w.Ops[i].Object)
	}
}

// creatable checks that an object can be created for target.
func (cs *creations) creatable(target any) (*binding.Instance, *binding.Behaviour, *do.Class, error) {
	if err := cs.s.OnlyFields(); err != nil {
		return nil, nil, nil, err
	}
	return cs.bindNew(target)
}

// bindNew returns the instance, behaviour and class of a Go object that is in no repository.
func (cs *creations) bindNew(target any) (*binding.Instance, *binding.Behaviour, *do.Class, error) {
	s := cs.s
	if !s.ready {
		return nil, nil, nil, repository.ErrSchema
	}
	if s.failure != nil {
		return nil, nil, nil, s.failure
	}
	b, err := binding.BehaviourOf(s.Config.Registry, target)
	if err != nil {
		return nil, nil, nil, err
	}
	in, err := binding.Bind(target)
	if err != nil {
		return nil, nil, nil, err
	}
	if id := in.Object().ID(); !id.IsZero() && s.Objects[id] != nil {
		return nil, nil, nil, fmt.Errorf("%s: %w", id, &wire.Error{Code: wire.CodeExists})
	}
	class := s.ClusterSchema.Class(b.Class().Name())
	in.SetClass(class)
	if class == nil {
		return nil, nil, nil, fmt.Errorf("%s: %w", b.Class(), repository.ErrSchema)
	}
	return in, b, class, nil
}

func (cs *creations) newRecord(id do.ID, class *do.Class, p Place, m fields.Map) *Object {
	s := cs.s
	o := s.NewObject(id, class)
	o.Creating, o.At = new(Creation), p.At
	if o.AI = p.AI; o.AI.IsZero() && !p.NoAI {
		o.AI = s.channel
	}
	if o.Owner = p.Owner; o.Owner.IsZero() && !p.NoAI && !persist.ComesWithZone(class) {
		o.Owner = s.channel
	}
	o.Runs, o.Owned = o.AI == s.channel, o.Owner == s.channel
	o.OwnAI = o.Runs && !persist.ComesWithZone(class)
	if o.s.inputs.start(o); o.Runs {
		s.Zones.expect(id, class, true)
	}
	for _, f := range class.Stored() {
		if v, ok := m.Get(f.Number); ok {
			o.Values[f.Slot] = bytes.Clone(v)
		} else if f.Keywords.Has(fields.Required) {
			o.Values[f.Slot] = bytes.Clone(f.Initial())
		}
	}
	return o
}

// newID makes an id in the partition of the parent, or in a random one without a parent.
func (cs *creations) newID(p Place) (do.ID, error) {
	s := cs.s
	if s.Config.Random == nil {
		return do.ID{}, errors.New("repository: create: no source of ids")
	}
	part := cmp.Or(p.Partition, p.At.Parent.Partition())
	if part == 0 {
		part = do.Partition(s.Config.Random()%uint64(max(1, cs.partitions))) + 1
	}
	return do.NewID(part, s.Now()/1e6, s.Config.Random()), nil
}

// answered settles a Create. If the link was lost, the State will say whether it has the object.
func (cs *creations) answered(o *Object, err error) {
	s := cs.s
	c, entered := o.Creating, !o.Version.IsZero()
	o.Creating = nil
	if errors.Is(err, wire.CodeLinkLost) {
		if errors.Is(err, wire.CodeUnknown) { // otherwise it was never sent
			err = &wire.Error{Code: wire.CodeUnknown}
		}
		o.EndIfUnreferenced()
	} else if err != nil {
		if o.Visible && errors.Is(err, wire.CodeUnknown) { // it is in a zone, and will not enter that again
			s.view.reopenSoon()
		}
		o.Runs, o.Owned, o.Visible = false, false, false
		o.End(repository.Delete)
		// It may be this AI's: from a Create that seemed to have failed, or from this one, of which one State had not heard yet.
		if errors.Is(err, wire.CodeExists) || errors.Is(err, wire.CodeUnknown) && entered {
			s.send(do.ObjectChannel(o.ID), &wire.AskHeld{
				Owners: []do.Channel{s.channel}, AI: s.channel, DOs: []do.ID{o.ID},
			})
		}
	} else {
		if o.Doubt != nil && o.Doubt.LinkLost {
			s.reloads.askAgain() // it was not there when it was asked for
		}
		o.EndIfUnreferenced()
	}
	c.Err = err
	c.Waiting.Wake(&s.Scheduler)
}

// Created waits until the State has answered the Create of an object. It is a save point.
func (cs *creations) Created(ctx context.Context, x *do.Object) error {
	s := cs.s
	o, err := s.Record(x, "await")
	if err != nil {
		return err
	}
	if err := s.sendCreation(o.ID); err != nil {
		return err
	}
	c := o.Creating
	if c == nil {
		return nil
	}
	if err := c.Waiting.Until(&s.Scheduler, ctx, "create "+o.String(),
		func() bool { return o.Creating != c }); err != nil {
		return loop.OutcomeUnknown(err)
	}
	return c.Err
}

// CreateWait is Create, and waits for the State's answer.
func (cs *creations) CreateWait(ctx context.Context, target any, p Place) error {
	s := cs.s
	if err := s.MayWait(); err != nil { // before the object exists
		return fmt.Errorf("repository: create: %w", err)
	}
	if err := cs.Create(target, p); err != nil {
		return err
	}
	in, err := binding.Bind(target)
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
	s := cs.s
	class, m, err := cs.rowOf(target)
	if err != nil {
		return do.ID{}, fmt.Errorf("repository: create stored: %w", err)
	}
	id := p.ID
	if id.IsZero() {
		if id, err = cs.newID(p); err != nil {
			return do.ID{}, err
		}
	}
	return id, s.ask(ctx, "create stored "+id.String(), do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBCreate{Context: c, DO: id, Class: class.Number(), Fields: m}
	})
}

// Insert has a row created with the db fields of target, together with what else the running handler does.
func (cs *creations) Insert(target any) (do.ID, error) { return cs.InsertAs(target, do.ID{}) }

// InsertAs is Insert with a choice of the id. If that is zero, the row gets a new one.
func (cs *creations) InsertAs(target any, id do.ID) (do.ID, error) {
	in, err := binding.Bind(target)
	if err == nil && cs.s.Objects[in.Object().ID()] != nil && cs.s.Does(OpCreate, in.Object().ID()) {
		// the State takes the values from the creation
		o := cs.s.Objects[in.Object().ID()]
		if !id.IsZero() && id != o.ID {
			return do.ID{}, fmt.Errorf("repository: insert %s: %w: it was created as %s", id, wire.CodeExists, o.ID)
		}
		return o.ID, cs.s.InsertRow(o.ID, o.Class, fields.EmptyMap(), nil)
	}
	class, values, err := cs.rowOf(target)
	if err != nil {
		return do.ID{}, fmt.Errorf("repository: insert: %w", err)
	}
	if !slices.ContainsFunc(class.Fields(), func(f *do.Field) bool { return f.Keywords.Has(fields.DB) }) {
		return do.ID{}, fmt.Errorf("repository: insert %s: %w: it has no db field", class, &wire.Error{Code: wire.CodeNotDB})
	}
	if id.IsZero() {
		id, err = cs.newID(Place{})
	}
	if err == nil {
		err = cs.s.InsertRow(id, class, values, in.Object())
	}
	if err != nil {
		return do.ID{}, fmt.Errorf("repository: insert %s: %w", class, err)
	}
	return id, nil
}

// rowOf returns the class of a Go object that is in no repository, and the values of its db fields.
func (cs *creations) rowOf(target any) (*do.Class, fields.Map, error) {
	s := cs.s
	in, _, class, err := cs.bindNew(target)
	if err != nil {
		return nil, nil, err
	}
	if err := in.CheckDefaults(true); err != nil {
		return nil, nil, s.Refuse(err)
	}
	s.Builder.Reset()
	if err := in.Entry(&s.Builder); err != nil {
		return nil, nil, err
	}
	s.NoteInserted(in)
	return class, slices.Clone(s.Builder.Map().Filter(func(n fields.Number) bool {
		f := class.Field(n)
		return f != nil && f.Keywords.Has(fields.DB)
	})), nil
}

// rowWrite returns an insertion or removal as a bundle has it.
func (s *State) rowWrite(p *Op) wire.DBWrite {
	w := wire.DBWrite{DO: p.Object.ID, Class: p.Class, Row: p.Row, Fields: p.Fields}
	switch removes := p.Kind == OpRemove; {
	case removes && p.Row != 0: // a row that was read may be of an heir of the class that the handler named
		w.Kind, w.Class = wire.DBWriteDelete, wire.AnyClass
	case removes && p.Mode == RowStrict:
		w.Kind = wire.DBWriteDelete
	case removes:
		w.Kind = wire.DBWriteErase
	case p.Row != 0:
		w.Kind = wire.DBWriteSet
	case p.Mode == RowStrict:
		w.Kind = wire.DBWriteCreate
	case p.Mode == RowIfAbsent:
		w.Kind, w.Row = wire.DBWriteEnsure, s.firstVersion()
	default:
		w.Kind, w.Row = wire.DBWritePut, s.firstVersion()
	}
	return w
}

// firstVersion returns a version that earlier rows with the same id have not had. It fits into a number of JSON.
func (s *State) firstVersion() uint64 { return 1 + s.Config.Random()>>12 }
