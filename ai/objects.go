package ai

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Create creates an object at a place for obj, which was made by do.New of a registered type. This AI is its AI and owner. The object has its id
// at once. Create does not wait: CreateWait does. Within a handler it is sent when the handler returns nil.
//
// An object with db fields needs a row: its class is persistent, or the same transaction passes it to [Insert].
// Otherwise the handler fails, unless the class has the word manualrow.
// See https://github.com/otpd/otpd/blob/main/docs/games/storage.md.
func (r *Repository) Create(obj any, at do.Location) error { return r.CreateAs(obj, Place{At: at}) }

// CreateWait is CreateAs, and waits until the object exists, or returns why it does not. It is a save point.
//
//	bell := do.New[BellAI]()
//	err := repo.CreateWait(ctx, bell, ai.Place{At: square()})
//
// The creation is one transaction with the handler's other changes since its last wait, and a refusal undoes those,
// too. If there were any, the handler fails even if it ignores the error, unless they were all inside [Atomic].
//
// Each wait compares all objects that the handler has used. To create thousands, use [Repository.Create], or see
// https://github.com/otpd/otpd/blob/main/docs/games/handlers-in-depth.md#loops-that-wait.
func (r *Repository) CreateWait(ctx context.Context, obj any, p Place) error {
	return r.core.CreateWait(ctx, obj, aicore.Place(p))
}

// CreateAs is Create with a choice of id, partition, AI and owner.
func (r *Repository) CreateAs(obj any, p Place) error { return r.core.Create(obj, aicore.Place(p)) }

// Await waits until the State has answered the Create of an object. With it, many objects can be created at once.
func (r *Repository) Await(ctx context.Context, obj *do.Object) error {
	return r.core.Created(ctx, obj)
}

// Change names objects that the running handler has kept from earlier, so that its changes there leave with the rest. Call it
// before setting their fields. The handler's own object, and those that it finds or makes, need not be named.
func (r *Repository) Change(objects ...*do.Object) error { return r.core.Change(objects...) }

// Walk is Save for an object with a position on a grid. If the position has left its cell by more than the hysteresis, the
// object also moves to the new cell, in the same bundle. The grid is that of the object's parent, which must be
// in this repository; otherwise the error wraps ErrNoObject. A position outside the grid is ErrOffGrid. With an error
// nothing is sent.
//
// In a tick, a step into a sleeping zone fails with CodeAsleep, and the object keeps its position. If a tick that loops
// over objects may not wake that zone, the object just stops there, without an error.
func (r *Repository) Walk(obj *do.Object) error { return r.core.Walk(obj) }

// SetOwner gives an object another owner, such as a session's channel.
func (r *Repository) SetOwner(ctx context.Context, id do.ID, owner do.Channel) error {
	return r.core.SetOwner(ctx, id, owner)
}

// SetAI gives an object another AI.
func (r *Repository) SetAI(ctx context.Context, id do.ID, ai do.Channel) error {
	return r.core.SetAI(ctx, id, ai)
}

// Unload writes the unwritten changes of a stored object and removes it from memory. Its row stays.
func (r *Repository) Unload(ctx context.Context, id do.ID) error { return r.core.Unload(ctx, id) }

// Activate loads an object from the database and waits until it has entered. Unless p says otherwise, this AI is its AI and
// owner. A persistent object goes back to where it was, if p has no location or a session as the owner, and that place
// still exists. A class with a field that is db without required, ram or rowonly can only be a row, and is refused.
//
// Activate waits up to 5 s for the object's stored children. If somebody else is loading the object, it waits in the
// same way, and then fails with [CodeActive]. For an object that may be in memory already, [Open] is simpler.
func (r *Repository) Activate(ctx context.Context, id do.ID, p Place) (any, error) {
	return r.core.Activate(ctx, id, aicore.Place(p), nil)
}

// Activate is Repository.Activate with a type. It returns nil without an error if p gives this process neither the object
// nor its ownership.
func Activate[T any](ctx context.Context, r *Repository, id do.ID, p Place) (*T, error) {
	obj, err := r.Activate(ctx, id, p)
	if err != nil || obj == nil {
		return nil, err
	}
	t, ok := do.As[T](obj)
	if !ok {
		return nil, fmt.Errorf("ai: activate %s: %w: it is a %T", id, ErrNoObject, obj)
	}
	return t, nil
}

// Find returns the object with the id, as its own type, its class or a base class, or nil if it is not here or of another type. See
// [do.As].
func Find[T any](r *Repository, id do.ID) *T {
	t, _ := do.As[T](r.core.Find(id))
	return t
}

// FindAll returns all objects of a type, or of a class whatever their type, in the order of their ids. Its cost depends on the
// number of results, not on the number of other objects. Objects of subclasses are included if the class has the word subclasses: see
// [do.Traits].
func FindAll[T any](r *Repository) []*T { return aicore.FindAll[T](r.core) }

// AddInterest makes the objects in zones below a parent visible here, whatever process runs them.
func (r *Repository) AddInterest(parent do.ID, zones ...do.Zone) (Interest, error) {
	return r.core.AddInterest(parent, zones...)
}

// Serve makes this process serve an UberDOG by obj, made by do.New of a registered type.
func (r *Repository) Serve(id do.ID, obj any) error { return r.core.Serve(id, obj) }

// UberDOG returns an UberDOG to send and call through.
func UberDOG[T any](r *Repository, id do.ID) (*T, error) {
	x, err := r.core.UberDOG(id)
	if err != nil {
		return nil, err
	}
	t, ok := do.As[T](x)
	if !ok {
		return nil, fmt.Errorf("ai: uberdog %s: %w: it is a %T", id, ErrNoObject, x)
	}
	return t, nil
}

// Request sends a message to a channel and waits for its answer.
func (r *Repository) Request(ctx context.Context, to do.Channel, body func(context uint32) wire.Body) (wire.Body, error) {
	return r.core.Request(ctx, "request to "+to.String(), to, body)
}

// Send sends a message to a channel without waiting.
func (r *Repository) Send(to do.Channel, body wire.Body) error { return r.core.Send(to, body) }

// Row is an object as the database has it. Object is a Go object outside any repository, which Transact can change and Store
// can write. Nothing else saves its fields, not even while the object is active. Its Class is that of the row, which may be a subclass of T.
type Row[T any] struct {
	ID      do.ID
	Version uint64 // of the row
	Object  *T
}

// CreateStored creates a row with obj's db fields. The object is not active: Activate brings it into the world. Its partition is
// that of p's parent, or a random one. It is a save point, so the row is no part of the handler's transaction: [Insert] makes one
// that is. See https://github.com/otpd/otpd/blob/main/docs/games/storage.md#rows-without-a-place.
func (r *Repository) CreateStored(ctx context.Context, obj any, p Place) (do.ID, error) {
	return r.core.Stored(ctx, obj, aicore.Place(p))
}

// Load reads a row as it is in the database, whether the object is active or not. Changes that a State or an AI has not
// written yet are missing. Store and Transact compare, and so notice that. The error is [CodeNoObject] if there is no such row, and
// wire.CodeNoClass if it is not of T's class or a subclass, so id may come from a player.
func Load[T any](ctx context.Context, r *Repository, id do.ID) (Row[T], error) {
	defer r.core.BeginReading()()
	if err := r.core.AwaitRows(ctx, "load "+id.String(), aicore.Reading{ID: id}); err != nil {
		return Row[T]{}, err
	}
	b, err := r.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body { return &wire.DBGet{Context: c, DO: id} })
	if err != nil {
		return Row[T]{}, err
	}
	o, ok := b.(*wire.DBObject)
	if !ok {
		return Row[T]{}, fmt.Errorf("ai: load %s: unexpected %s", id, b.Type())
	}
	return rowOf[T](r, o)
}

// LoadAll is [Load] for many ids, which it asks for at once, 1,000 at a time. The rows are in the order of the ids. An
// id that has no row is left out, and one that is repeated counts once, so go by Row.ID and not by the index. Any other
// error, such as a row of another class, fails the whole call.
//
// The rows are no snapshot: a transaction may be committed between two of them.
func LoadAll[T any](ctx context.Context, r *Repository, ids ...do.ID) ([]Row[T], error) {
	defer r.core.BeginReading()()

	var distinct []do.ID
	seen := map[do.ID]bool{{}: true}
	for _, id := range ids {
		if !seen[id] {
			seen[id] = true
			distinct = append(distinct, id)
		}
	}

	stored, err := r.core.LoadRows(ctx, "load rows", distinct)
	if err != nil {
		return nil, err
	}
	rows := make([]Row[T], len(stored))
	for i, o := range stored {
		if rows[i], err = rowOf[T](r, o); err != nil {
			return nil, err
		}
	}
	return rows, nil
}

func rowOf[T any](r *Repository, o *wire.DBObject) (Row[T], error) {
	row := Row[T]{ID: o.DO, Version: o.Row, Object: do.New[T]()}
	in, err := binding.Bind(row.Object)
	if err != nil {
		return row, err
	}
	class, want := r.Schema().ByNumber(o.Class), r.core.Declared(in)
	if class == nil || !repository.IsA(class, want.Name()) {
		return row, fmt.Errorf("ai: load %s: %w: it is no %s", o.DO, &wire.Error{Code: wire.CodeNoClass}, want)
	}
	r.core.AttachCopy(in, o.DO, class)
	if class.Traits().Persistent {
		in.SetLocation(wire.StoredAt(o.Fields))
	}
	it := o.Fields.Iter()
	for it.Next() {
		if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
			return row, err
		}
	}
	r.core.NoteCopy(in, "it is a row from a query, so change the object that Find returns, send it a message, "+
		"or use Transact")
	return row, it.Err()
}

// Query returns the rows of T's class with a value in an indexed field, in the order of their ids; limit 0 is 100. [Select] has pages.
func Query[T any](ctx context.Context, r *Repository, field string, value any, limit int) ([]Row[T], error) {
	find, err := findOf[T](r, field, value, limit)
	if err != nil {
		return nil, err
	}
	return found[T](ctx, r, func(c uint32) wire.Body {
		find.Context = c
		return find
	})
}

// findOf makes the request for rows with a value.
func findOf[T any](r *Repository, field string, value any, limit int) (*wire.DBFind, error) {
	class, err := classOf[T](r)
	if err != nil {
		return nil, fmt.Errorf("ai: query: %w", err)
	}
	f := class.FieldByName(field)
	if f == nil {
		return nil, fmt.Errorf("ai: query %s.%s: %w", class, field, do.ErrNoField)
	}
	t := f.Type
	if f.Keywords.Has(fields.NoCase) { // another spelling may be outside of the limits
		t = t.Bare()
	}
	enc, err := encode(t, value)
	if err != nil {
		enc, err = encodeSought(t, value)
	}
	if err != nil {
		return nil, fmt.Errorf("ai: query %s: %w", f, err)
	}
	return &wire.DBFind{Class: class.Number(), Field: f.Number, Value: enc, Limit: uint32(max(0, limit))}, nil
}

// encode encodes and checks a value of a field.
func encode(t *fields.Type, value any) ([]byte, error) {
	v := reflect.ValueOf(value)
	if !v.IsValid() {
		return nil, errors.New("no value")
	}
	c, err := fields.CodecOf(v.Type(), t)
	if err != nil {
		return nil, err
	}
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	b := c.Append(nil, p.UnsafePointer())
	return b, t.Check(b)
}

// Store writes the db fields of a Go object outside any repository to its row. The object must not be active. If row is
// above 0 and not the row's version, it fails with wire.CodeConflict. It returns the new version. Store cannot unset fields:
// Repository.DeleteFields does that.
func Store[T any](ctx context.Context, r *Repository, id do.ID, obj *T, row uint64) (uint64, error) {
	in, err := binding.Bind(obj)
	if err != nil {
		return 0, err
	}
	if err := in.CheckDefaults(true); err != nil {
		return 0, r.core.Refuse(fmt.Errorf("ai: store %s: %w", id, err))
	}
	r.core.NoteWritten(in)
	class := r.core.Declared(in)
	if in.Object().ID() == id { // the row may be of a subclass, with other field numbers
		class = in.Object().Class()
	}
	in.SetClass(r.Schema().Class(class.Name()))
	var build fields.MapBuilder
	if err := in.Entry(&build); err != nil {
		return 0, fmt.Errorf("ai: store %s: %w", id, err)
	}
	class = in.Object().Class()
	stored := func(n fields.Number) bool {
		f := class.Field(n)
		return f != nil && f.Keywords.Has(fields.DB)
	}
	for _, n := range in.Removed(nil) {
		if stored(n) {
			return 0, fmt.Errorf("ai: store %s: %s is unset: DeleteFields does that", id, class.Field(n))
		}
	}
	m := build.Map().Filter(stored)
	b, err := r.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBSet{Context: c, DO: id, Row: row, Fields: m}
	})
	if err != nil {
		return 0, err
	}
	if done, ok := b.(*wire.Done); ok {
		for it := m.Iter(); it.Next(); {
			if now, _ := in.Value(it.Number()); bytes.Equal(now, it.Value()) { // otherwise it was changed meanwhile
				in.MarkSavedField(it.Number())
			}
		}
		return done.Row, nil
	}
	return 0, fmt.Errorf("ai: store %s: unexpected %s", id, b.Type())
}

// In is [FindAll] for the objects in some zones directly below a parent, or in all of its zones if none is given. The parent need not be
// in this process. The cost depends on the number of results, not on the number of other objects.
//
// Below a parent that this process runs, it sees only zones that are awake. If it names another one, the handler is undone whatever it
// returns, and runs again when the zone is there. One that cannot run again fails with [CodeAsleep]: see [Repository.WakeZones]. A tick and
// the hooks of zones just find nothing there. The same goes for [Near].
func In[T any](r *Repository, parent do.ID, zones ...do.Zone) []*T {
	return aicore.In[T](r.core, parent, zones)
}

// WakeZones waits until all persistent objects in some zones are in memory. This process must run the parent. If that is not paged, it waits
// for all of its children, and needs no zones. It is a save point, and takes at most 1,024 zones. They sleep again after the time of
// paged=; an interest keeps them awake. The error is [CodeAsleep] if they are not awake at the deadline.
func (r *Repository) WakeZones(ctx context.Context, parent do.ID, zones ...do.Zone) error {
	return r.core.Waking.WakeZones(ctx, parent, zones)
}

// Awake reports whether all zones within a radius of obj are awake, so that [Near] misses nothing there. It wakes none,
// and is for ticks, which cannot wait. Without a grid or a position it is about obj's own zone. It is false if obj is
// not here, and true below a parent that this process does not run.
func (r *Repository) Awake(obj *do.Object, radius float64) bool {
	return r.core.Zones.AwakeAround(obj, radius)
}

// Near is [FindAll] for the objects within a radius of obj, without obj itself, the nearest first. It looks in obj's zone, or on the whole
// grid if obj is on one whose parent is in this process. Distances are between the X and Y of the fields with the keyword position. The
// result is empty if obj has no position or is not here.
//
// obj counts with its present position, and the others with the one that was last saved or received: a new position of theirs counts
// after Save or Walk, or when the tick or handler has returned. The cost depends on the number of objects of the type within about three
// radii. The first call for a type, and for a radius of another power of two, looks at all objects of the type.
func Near[T any](r *Repository, obj *do.Object, radius float64) []*T {
	return aicore.Near[T](r.core, obj, radius)
}

// Runs reports whether this process is the AI of an object. The process also has the objects that it only owns or watches, and those are
// for their own AI to simulate. In a tick it is also false for an object that is on its way to another AI. In the
// method of a message it is false for a target that is only a row.
func (r *Repository) Runs(id do.ID) bool { return r.core.Runs(id) && r.core.MessageRow() != id }

// TakeZones makes this process the AI of all objects in some zones below a parent, and of all that are created there or move there
// later, as TakeOver does for one object. An object that arrives stays with its former AI for one round trip, and then enters here with
// all its values. Its events and calls are not lost meanwhile. An object that leaves stays with this AI until another one takes it.
//
// Wait of the result returns when the objects that were there have entered. Alter takes other zones instead, and Remove takes no more;
// neither gives anything back. Nothing stops two processes from taking the same zone: each object then goes to one of them.
// For the cells of a grid, use [Repository.TakeCells].
func (r *Repository) TakeZones(parent do.ID, zones ...do.Zone) (Interest, error) {
	w, err := r.core.TakeZones(parent, zones...)
	if err != nil {
		return nil, err
	}
	return w, nil
}

// Remote returns a copy of an object of the world, whichever process runs it, to read it and to send events and calls to it:
//
//	friend, err := ai.Remote[Hero](ctx, repo, id)
//	if errors.Is(err, ai.CodeNoObject) {
//		return errors.New("not online")
//	}
//	...
//	return friend.Hear.Send(line)
//
// It waits for one round trip. The error is CodeNoObject if the object does not exist or is only in the database, and wire.CodeNoClass if it
// is not of T's class, so id may come from a player.
//
// The copy has the values, location and owner of that moment, and is not updated. Setting its fields has no effect outside of
// [Repository.Transact], and Save, Move and Delete fail. It can be kept for later handlers.
//
// An event leaves when the handler's changes are applied, and reaches its usual audience. That includes this process, if it is the object's
// AI. The event is lost if the object is gone by then, and the AI may miss it or handle it twice while the object passes to or from this
// process. Use a call where that matters.
func Remote[T any](ctx context.Context, r *Repository, id do.ID) (*T, error) {
	obj := new(T)
	in, err := binding.Bind(obj)
	if err != nil {
		return nil, fmt.Errorf("ai: remote %s: %w", id, err)
	}
	if err := r.core.Remote(ctx, id, in); err != nil {
		return nil, err
	}
	return obj, nil
}

// Offline returns those of the accounts that have no session at any daemon, in the given order. It waits for one round trip, however many
// they are. A player who has lost the connection is online for as long as the session waits.
//
// The question follows what the handler has sent to do.Account(id) before. So it tells who did not get that, except for a player who logs
// in or out at that very moment.
func (r *Repository) Offline(ctx context.Context, accounts ...do.ID) ([]do.ID, error) {
	return r.core.Offline(ctx, accounts)
}
