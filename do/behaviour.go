package do

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/messagekind"
)

// Side says in which process a behaviour is used. This decides what its handlers can receive.
type Side uint8

// The sides.
const (
	SideAny     Side = iota // the class's own methods, if no behaviour is registered
	SideClient              // what clients see
	SideAI                  // the game's logic
	SideUberDOG             // serves a global object
	SideOwner               // the owner's view, which differs from the visible one
)

func (s Side) String() string {
	return [...]string{"class", "client", "AI", "UberDOG", "owner view"}[min(s, SideOwner)]
}

// suffix returns how type names of this side end.
func (s Side) suffix() string {
	return [...]string{"", "", "AI", "UD", "OV"}[min(s, SideOwner)]
}

// Behaviour, for otpd's own packages, is how a process treats the objects of a class: its Go type, and its handlers by field. It is immutable.
// Games register one with Registry.Behave.
type Behaviour struct {
	plan     *plan
	side     Side
	guessed  bool                                  // the side is not part of the type's name
	make     func([]reflect.Value) []reflect.Value // nil: a zero struct
	added    []layer                               // members that the class does not have
	on       []*handler                            // by index in plan.members, nil if there is none
	entries  map[fields.Number]entryHandler
	clean    []*handler
	validate []*handler
	generate *handler
	disable  *handler
	remove   *handler
	leave    *handler
	runHere  *handler
	away     *handler // of the owner's client
	back     *handler
	zones    [len(zoneHooks)]*handler
	messages messagekind.Set
}

// handler is one method. Its argument and its reply are passed by pointers, which codecs decode to and encode from.
type handler struct {
	fn      reflect.Value // of the method, with the receiver as first argument
	direct  directCall    // nil: fn is called by reflection
	on      reflect.Type  // the receiver
	ctx     bool
	arg     reflect.Type // nil: it has no argument
	fails   bool         // the last result is an error
	answers bool         // the first of two results is a value
}

// Class is the class that the behaviour's Go type declares. The numbers of its fields are the same in any compatible schema.
func (b *Behaviour) Class() *Class { return b.plan.class }

// Side is the side for which it was registered.
func (b *Behaviour) Side() Side { return b.side }

// GoType is the struct type.
func (b *Behaviour) GoType() reflect.Type { return b.plan.rt }

// New returns an object of the behaviour's type. Fields that its function has left at Go's zero value get their defaults.
func (b *Behaviour) New() (*Instance, error) {
	ptr := reflect.Value{}
	if b.make == nil {
		ptr = reflect.New(b.plan.rt)
	} else {
		var err error
		if ptr, err = b.made(); err != nil {
			return nil, err
		}
	}
	in := b.plan.bind(ptr.Interface(), ptr.UnsafePointer())
	in.fillDefaults()
	return in, nil
}

// made returns the result of the function that was given to Behave.
func (b *Behaviour) made() (reflect.Value, error) {
	ptr := b.make(nil)[0]
	if ptr.IsNil() {
		return ptr, fmt.Errorf("do: behaviour %s: %w: its function returned nil", b.plan.rt.Name(), ErrSchema)
	}
	return ptr, nil
}

// Generate calls OnGenerate: the object has entered the view, and its fields are set.
func (b *Behaviour) Generate(ctx context.Context, in *Instance) error {
	return b.generate.lifecycle(ctx, in)
}

// Disable calls OnDisable: the object has left the view, and may come back.
func (b *Behaviour) Disable(ctx context.Context, in *Instance) error {
	return b.disable.lifecycle(ctx, in)
}

// Delete calls OnDelete: the object has been deleted.
func (b *Behaviour) Delete(ctx context.Context, in *Instance) error {
	return b.remove.lifecycle(ctx, in)
}

// RunHere calls OnRunHere, if there is one: this process has become the object's AI.
func (b *Behaviour) RunHere(ctx context.Context, in *Instance) error {
	return b.runHere.lifecycle(ctx, in)
}

// HearsRunHere reports whether there is an OnRunHere.
func (b *Behaviour) HearsRunHere() bool { return b.runHere != nil }

// BeforeLeave calls OnBeforeLeave, if there is one: the object is about to leave its process, for to or at a logout.
func (b *Behaviour) BeforeLeave(ctx context.Context, in *Instance, to Location) (err error) {
	if b.leave != nil {
		_, err = b.leave.invoke(ctx, in, unsafe.Pointer(&to))
	}
	return err
}

// HearsLeave reports whether there is an OnBeforeLeave.
func (b *Behaviour) HearsLeave() bool { return b.leave != nil }

// Owner calls OnOwnerAway, or OnOwnerBack: the client that owns the object has lost its connection, or has come back.
func (b *Behaviour) Owner(ctx context.Context, in *Instance, away bool) error {
	return b.ofOwner(away).lifecycle(ctx, in)
}

// HearsOwner reports whether there is an OnOwnerAway, or an OnOwnerBack.
func (b *Behaviour) HearsOwner(away bool) bool { return b.ofOwner(away) != nil }

func (b *Behaviour) ofOwner(away bool) *handler {
	if away {
		return b.away
	}
	return b.back
}

// Generates reports whether there is an OnGenerate.
func (b *Behaviour) Generates() bool { return b.generate != nil }

// Disables reports whether there is an OnDisable.
func (b *Behaviour) Disables() bool { return b.disable != nil }

// Deletes reports whether there is an OnDelete.
func (b *Behaviour) Deletes() bool { return b.remove != nil }

// Handles reports whether there is an On method for the field.
func (b *Behaviour) Handles(n fields.Number) bool {
	i := b.plan.find(n)
	return i >= 0 && b.on[i] != nil
}

// TakesContext reports whether the field has an On method with a context.
func (b *Behaviour) TakesContext(n fields.Number) bool {
	i := b.plan.find(n)
	return i >= 0 && b.on[i] != nil && b.on[i].ctx
}

// Handle calls the On method of a field, if there is one. arg is the old value of a state field as returned by Apply, the
// argument of an event or the request of a call, one input of an Input, and nil for a molecular field. reply is the answer to a call. The error is that
// of the method. It wraps ErrNoField for a call without a method, and another error if arg is no value of the field.
func (b *Behaviour) Handle(ctx context.Context, in *Instance, n fields.Number, arg []byte) (reply []byte, err error) {
	return b.HandleThrough(ctx, in, n, arg, nil)
}

// Around, for otpd's own packages, runs in the place of an On method, which it may call. Argument and reply have the method's Go types, and are
// nil if it has none.
type Around func(ctx context.Context, arg any, method func(ctx context.Context, arg any) (reply any, err error)) (reply any, err error)

// HandleThrough is Handle with a function around the method, unless that is nil. An argument or a reply of another type than the method's
// is an error.
func (b *Behaviour) HandleThrough(ctx context.Context, in *Instance, n fields.Number, arg []byte, around Around) (reply []byte, err error) {
	i := b.plan.find(n)
	if i < 0 {
		return nil, fmt.Errorf("do: handle %s of %s: %w", n, in.id, ErrNoField)
	}
	m, h := &b.plan.members[i], b.on[i]
	if h == nil {
		if m.field.Kind == FieldCall {
			return nil, fmt.Errorf("do: handle %s of %s: %w: %s has no On%s", m.field, in.id, ErrNoField, b.plan.rt.Name(), m.field.Name)
		}
		return nil, nil
	}
	var out unsafe.Pointer
	if around == nil {
		out, err = h.call(ctx, in, m, arg)
	} else {
		out, err = h.callThrough(ctx, in, m, arg, around)
	}
	if err != nil || !h.answers {
		return nil, err
	}
	if reply = m.reply.Append(nil, out); in.longer {
		reply = reshaped(in.declared(m).Reply, m.field.Reply, reply, nil)
	}
	if err := in.declared(m).Reply.Check(reply); err != nil {
		return nil, fmt.Errorf("do: handle %s of %s: reply: %w", m.field, in.id, err)
	}
	return reply, nil
}

// Review passes a value from a client to the field's Clean method, and the result to its Validate method. The AI sets cleaned.
func (b *Behaviour) Review(ctx context.Context, in *Instance, n fields.Number, value []byte) (cleaned []byte, err error) {
	i := b.plan.find(n)
	if i < 0 || b.plan.members[i].field.Kind != FieldState {
		return nil, fmt.Errorf("do: review %s of %s: %w", n, in.id, ErrNoField)
	}
	m := &b.plan.members[i]
	if err := in.declared(m).CheckForm(value); err != nil {
		return nil, fmt.Errorf("do: review %s of %s: %w", m.field, in.id, err)
	}
	if h := b.clean[i]; h != nil {
		out, err := h.call(ctx, in, m, value)
		if err != nil {
			return nil, err
		}
		value = in.widened(m, m.codec.Append(nil, out), value)
		if err := in.declared(m).Type.Check(value); err != nil {
			return nil, fmt.Errorf("do: review %s of %s: cleaned: %w", m.field, in.id, err)
		}
	}
	if h := b.validate[i]; h != nil {
		if _, err := h.call(ctx, in, m, value); err != nil {
			return nil, err
		}
	}
	return bytes.Clone(value), nil
}

// lifecycle calls h, which may be nil, without argument.
func (h *handler) lifecycle(ctx context.Context, in *Instance) error {
	if h == nil {
		return nil
	}
	_, err := h.call(ctx, in, nil, nil)
	return err
}

// call decodes the argument, calls the method and returns its reply, or nil if it has none.
func (h *handler) call(ctx context.Context, in *Instance, m *member, arg []byte) (unsafe.Pointer, error) {
	v, err := h.decode(in, m, arg)
	if err != nil {
		return nil, err
	}
	return h.invoke(ctx, in, v)
}

// callThrough is call with a function around the method.
func (h *handler) callThrough(ctx context.Context, in *Instance, m *member, arg []byte, around Around) (unsafe.Pointer, error) {
	v, err := h.decode(in, m, arg)
	if err != nil {
		return nil, err
	}
	var given any
	if h.arg != nil {
		given = reflect.NewAt(h.arg, v).Elem().Interface()
	}
	wrong := func(what string, is any, want reflect.Type) error {
		return fmt.Errorf("do: handle %s of %s: middleware: the %s has type %T, want %s", m.field, in.id, what, is, want)
	}
	reply, err := around(ctx, given, func(ctx context.Context, arg any) (any, error) {
		var p unsafe.Pointer
		if h.arg != nil {
			if reflect.TypeOf(arg) != h.arg {
				return nil, wrong("argument", arg, h.arg)
			}
			p = box(reflect.ValueOf(arg))
		}
		out, err := h.invoke(ctx, in, p)
		if err != nil || !h.answers {
			return nil, err
		}
		return reflect.NewAt(h.fn.Type().Out(0), out).Elem().Interface(), nil
	})
	if err != nil || !h.answers {
		return nil, err
	}
	if want := h.fn.Type().Out(0); reflect.TypeOf(reply) != want {
		return nil, wrong("reply", reply, want)
	}
	return box(reflect.ValueOf(reply)), nil
}

// decode returns the method's argument, or nil if it has none.
func (h *handler) decode(in *Instance, m *member, arg []byte) (unsafe.Pointer, error) {
	if h.arg == nil {
		return nil, nil
	}
	v := reflect.New(h.arg).UnsafePointer()
	if m.input == nil { // NextInput has narrowed an input
		arg = in.narrowed(m, arg)
	}
	rest, err := cmp.Or(m.input, m.codec).Decode(v, arg)
	if err == nil && len(rest) > 0 {
		err = fields.ErrTrailing
	}
	if err != nil {
		return nil, fmt.Errorf("do: handle %s of %s: %w", m.field, in.id, err)
	}
	return v, nil
}

// invoke is call with a decoded argument.
func (h *handler) invoke(ctx context.Context, in *Instance, arg unsafe.Pointer) (unsafe.Pointer, error) {
	target := reflect.ValueOf(in.target)
	if h.direct != nil && target.Type() == h.on {
		return h.direct(ctx, target.UnsafePointer(), arg)
	}
	args := append(make([]reflect.Value, 0, 3), target)
	if h.ctx {
		args = append(args, reflect.ValueOf(ctx))
	}
	if h.arg != nil {
		args = append(args, reflect.NewAt(h.arg, arg).Elem())
	}
	out := h.fn.Call(args)
	if h.fails {
		if err, _ := out[len(out)-1].Interface().(error); err != nil {
			return nil, err
		}
	}
	if !h.answers {
		return nil, nil
	}
	return box(out[0]), nil
}

// box returns a pointer to a copy of v.
func box(v reflect.Value) unsafe.Pointer {
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	return p.UnsafePointer()
}
