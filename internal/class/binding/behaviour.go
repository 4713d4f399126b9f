package binding

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/messagekind"
)

// Behaviour is how a process treats the objects of a class: its Go type, and its handlers by field. It is immutable.
// Games register one with do.Registry.Behave.
type Behaviour bridge.Behaviour

// Messages returns the messages of the class and their methods. The caller must not change them.
func (b *Behaviour) Messages() *messagekind.Set { return &b.MessageSet }

// Class is the class that the behaviour's Go type declares. The numbers of its fields are the same in any compatible
// schema.
func (b *Behaviour) Class() *do.Class { return b.Plan.Class.(*do.Class) }

// Side is the side for which it was registered.
func (b *Behaviour) Side() do.Side { return do.Side(b.ForSide) }

// GoType is the struct type.
func (b *Behaviour) GoType() reflect.Type { return b.Plan.Type }

// New returns an object of the behaviour's type. Fields that its function has left at Go's zero value get their
// defaults.
func (b *Behaviour) New() (*Instance, error) {
	ptr := reflect.Value{}
	if b.Make == nil {
		ptr = reflect.New(b.Plan.Type)
	} else {
		var err error
		if ptr, err = b.made(); err != nil {
			return nil, err
		}
	}
	in := (*Instance)(private.BindAs(b.Plan, ptr.Interface()))
	in.FillDefaults()
	return in, nil
}

// made returns the result of the function that was given to Behave.
func (b *Behaviour) made() (reflect.Value, error) {
	ptr := b.Make(nil)[0]
	if ptr.IsNil() {
		return ptr, fmt.Errorf("do: behaviour %s: %w: its function returned nil", b.Plan.Type.Name(), do.ErrSchema)
	}
	return ptr, nil
}

// Generate calls OnGenerate: the object has entered the view, and its fields are set.
func (b *Behaviour) Generate(ctx context.Context, in *Instance) error {
	return lifecycle(ctx, b.OnGenerate, in)
}

// Disable calls OnDisable: the object has left the view, and may come back.
func (b *Behaviour) Disable(ctx context.Context, in *Instance) error {
	return lifecycle(ctx, b.OnDisable, in)
}

// Delete calls OnDelete: the object has been deleted.
func (b *Behaviour) Delete(ctx context.Context, in *Instance) error {
	return lifecycle(ctx, b.OnDelete, in)
}

// RunHere calls OnRunHere, if there is one: this process has become the object's AI.
func (b *Behaviour) RunHere(ctx context.Context, in *Instance) error {
	return lifecycle(ctx, b.OnRunHere, in)
}

// HearsRunHere reports whether there is an OnRunHere.
func (b *Behaviour) HearsRunHere() bool { return b.OnRunHere != nil }

// BeforeLeave calls OnBeforeLeave, if there is one: the object is about to leave its process, for to or at a logout.
func (b *Behaviour) BeforeLeave(ctx context.Context, in *Instance, to do.Location) (err error) {
	if b.OnBeforeLeave != nil {
		_, err = b.OnBeforeLeave.Invoke(ctx, in.Target(), unsafe.Pointer(&to))
	}
	return err
}

// HearsLeave reports whether there is an OnBeforeLeave.
func (b *Behaviour) HearsLeave() bool { return b.OnBeforeLeave != nil }

// Owner calls OnOwnerAway, or OnOwnerBack: the client that owns the object has lost its connection, or has come back.
func (b *Behaviour) Owner(ctx context.Context, in *Instance, away bool) error {
	return lifecycle(ctx, b.ofOwner(away), in)
}

// HearsOwner reports whether there is an OnOwnerAway, or an OnOwnerBack.
func (b *Behaviour) HearsOwner(away bool) bool { return b.ofOwner(away) != nil }

func (b *Behaviour) ofOwner(away bool) *bridge.Handler {
	if away {
		return b.OnOwnerAway
	}
	return b.OnOwnerBack
}

// Generates reports whether there is an OnGenerate.
func (b *Behaviour) Generates() bool { return b.OnGenerate != nil }

// Disables reports whether there is an OnDisable.
func (b *Behaviour) Disables() bool { return b.OnDisable != nil }

// Deletes reports whether there is an OnDelete.
func (b *Behaviour) Deletes() bool { return b.OnDelete != nil }

// Handles reports whether there is an On method for the field.
func (b *Behaviour) Handles(n fields.Number) bool {
	i := b.Plan.Find(n)
	return i >= 0 && b.On[i] != nil
}

// TakesContext reports whether the field has an On method with a context.
func (b *Behaviour) TakesContext(n fields.Number) bool {
	i := b.Plan.Find(n)
	return i >= 0 && b.On[i] != nil && b.On[i].Ctx
}

// Handle calls the On method of a field, if there is one. arg is the old value of a state field as returned by Apply,
// the argument of an event or the request of a call, one input of an Input, and nil for a molecular field. reply
// is the answer to a call. The error is that of the method. It wraps ErrNoField for a call without a method, and
// another error if arg is no value of the field.
func (b *Behaviour) Handle(ctx context.Context, in *Instance, n fields.Number, arg []byte) (reply []byte, err error) {
	return b.HandleThrough(ctx, in, n, arg, nil)
}

// Around runs in the place of an On method, which it may call. Argument and reply have the method's Go types, and are
// nil if it has none.
type Around func(
	ctx context.Context, arg any, method func(ctx context.Context, arg any) (reply any, err error),
) (reply any, err error)

// HandleThrough is Handle with a function around the method, unless that is nil. An argument or a reply of another type
// than the method's is an error.
func (b *Behaviour) HandleThrough(
	ctx context.Context, in *Instance, n fields.Number, arg []byte, around Around,
) (reply []byte, err error) {
	i := b.Plan.Find(n)
	if i < 0 {
		return nil, fmt.Errorf("do: handle %s of %s: %w", n, in.ID, do.ErrNoField)
	}
	m, h := &b.Plan.Members[i], b.On[i]
	if h == nil {
		if m.Kind == do.FieldCall {
			return nil, fmt.Errorf("do: handle %s of %s: %w: %s has no On%s", m.Field, in.ID, do.ErrNoField,
				b.Plan.Type.Name(), m.Name)
		}
		return nil, nil
	}
	var out unsafe.Pointer
	if around == nil {
		out, err = call(ctx, h, in, m, arg)
	} else {
		out, err = callThrough(ctx, h, in, m, arg, around)
	}
	if err != nil || !h.Answers {
		return nil, err
	}
	if reply = m.Reply.Append(nil, out); in.Longer() {
		reply = tracking.Reshaped(in.declared(m).Reply, fieldOf(m).Reply, reply, nil)
	}
	if err := in.declared(m).Reply.Check(reply); err != nil {
		return nil, fmt.Errorf("do: handle %s of %s: reply: %w", m.Field, in.ID, err)
	}
	return reply, nil
}

// Review passes a value from a client to the field's Clean method, and the result to its Validate method. The AI sets
// cleaned.
func (b *Behaviour) Review(
	ctx context.Context, in *Instance, n fields.Number, value []byte,
) (cleaned []byte, err error) {
	i := b.Plan.Find(n)
	if i < 0 || b.Plan.Members[i].Kind != do.FieldState {
		return nil, fmt.Errorf("do: review %s of %s: %w", n, in.ID, do.ErrNoField)
	}
	m := &b.Plan.Members[i]
	if err := in.declared(m).CheckForm(value); err != nil {
		return nil, fmt.Errorf("do: review %s of %s: %w", m.Field, in.ID, err)
	}
	if h := b.Clean[i]; h != nil {
		out, err := call(ctx, h, in, m, value)
		if err != nil {
			return nil, err
		}
		value, err = in.declared(m).Type.Reshape(m.Type, m.Codec.Append(nil, out), value)
		if err == nil {
			err = in.declared(m).Type.Check(value)
		}
		if err != nil {
			return nil, fmt.Errorf("do: review %s of %s: cleaned: %w", m.Field, in.ID, err)
		}
	}
	if h := b.Validate[i]; h != nil {
		if _, err := call(ctx, h, in, m, value); err != nil {
			return nil, err
		}
	}
	return bytes.Clone(value), nil
}

// lifecycle calls h, which may be nil, without argument.
func lifecycle(ctx context.Context, h *bridge.Handler, in *Instance) error {
	if h == nil {
		return nil
	}
	_, err := call(ctx, h, in, nil, nil)
	return err
}

// call decodes the argument, calls the method and returns its reply, or nil if it has none.
func call(
	ctx context.Context, h *bridge.Handler, in *Instance, m *tracking.Member, arg []byte,
) (unsafe.Pointer, error) {
	v, err := decode(h, in, m, arg)
	if err != nil {
		return nil, err
	}
	return h.Invoke(ctx, in.Target(), v)
}

// callThrough is call with a function around the method.
func callThrough(
	ctx context.Context, h *bridge.Handler, in *Instance, m *tracking.Member, arg []byte, around Around,
) (unsafe.Pointer, error) {
	v, err := decode(h, in, m, arg)
	if err != nil {
		return nil, err
	}
	var given any
	if h.Arg != nil {
		given = reflect.NewAt(h.Arg, v).Elem().Interface()
	}
	wrong := func(what string, is any, want reflect.Type) error {
		return fmt.Errorf("do: handle %s of %s: middleware: the %s has type %T, want %s", m.Field, in.ID, what, is,
			want)
	}
	reply, err := around(ctx, given, func(ctx context.Context, arg any) (any, error) {
		var p unsafe.Pointer
		if h.Arg != nil {
			if reflect.TypeOf(arg) != h.Arg {
				return nil, wrong("argument", arg, h.Arg)
			}
			p = bridge.Box(reflect.ValueOf(arg))
		}
		out, err := h.Invoke(ctx, in.Target(), p)
		if err != nil || !h.Answers {
			return nil, err
		}
		return reflect.NewAt(h.Fn.Type().Out(0), out).Elem().Interface(), nil
	})
	if err != nil || !h.Answers {
		return nil, err
	}
	if want := h.Fn.Type().Out(0); reflect.TypeOf(reply) != want {
		return nil, wrong("reply", reply, want)
	}
	return bridge.Box(reflect.ValueOf(reply)), nil
}

// decode returns the method's argument, or nil if it has none.
func decode(h *bridge.Handler, in *Instance, m *tracking.Member, arg []byte) (unsafe.Pointer, error) {
	if h.Arg == nil {
		return nil, nil
	}
	v := reflect.New(h.Arg).UnsafePointer()
	if m.Input == nil { // NextInput has narrowed an input
		arg = in.narrowed(m, arg)
	}
	rest, err := cmp.Or(m.Input, m.Codec).Decode(v, arg)
	if err == nil && len(rest) > 0 {
		err = fields.ErrTrailing
	}
	if err != nil {
		return nil, fmt.Errorf("do: handle %s of %s: %w", m.Field, in.ID, err)
	}
	return v, nil
}

// ZoneHook calls OnZoneGenerate, OnZoneWake or OnZoneSleep by its name, if the behaviour has it.
func (b *Behaviour) ZoneHook(ctx context.Context, in *Instance, name string, zone do.Zone) (err error) {
	if h := b.Zones[slices.Index(bridge.ZoneHooks[:], name)]; h != nil {
		_, err = h.Invoke(ctx, in.Target(), unsafe.Pointer(&zone))
	}
	return err
}

// Complete sets the members that a behaviour adds to its class, if they have Go's zero value, as the behaviour's
// function would have. It is for objects that were not made by that function.
func (b *Behaviour) Complete(in *Instance) error {
	if b.Make == nil || in.Plan.Type != b.Plan.Type {
		return nil
	}
	made := unsafe.Pointer(nil)
	for _, l := range b.Added {
		member := reflect.NewAt(l.GoType, unsafe.Add(in.Base, l.Offset)).Elem()
		if !member.IsZero() {
			continue
		}
		if made == nil {
			ptr, err := b.made()
			if err != nil {
				return err
			}
			made = ptr.UnsafePointer()
		}
		member.Set(reflect.NewAt(l.GoType, unsafe.Add(made, l.Offset)).Elem())
	}
	return nil
}

// HandlesEntries reports whether there is a method like OnItemsEntry for the field.
func (b *Behaviour) HandlesEntries(n fields.Number) bool { return b.Entries[n].Handler != nil }

// HandleEntries calls that method for each entry in which two values of the field differ, until it fails.
func (b *Behaviour) HandleEntries(ctx context.Context, in *Instance, n fields.Number, old, now []byte) error {
	h := b.Entries[n]
	if h.Handler == nil {
		return nil
	}
	m := &b.Plan.Members[b.Plan.Find(n)]
	for c := range m.Type.EntryChanges(in.narrowed(m, old), in.narrowed(m, now)) {
		arg, err := entryArgument(h, c)
		if err != nil {
			return fmt.Errorf("do: handle an entry of %s of %s: %w", m.Field, in.ID, err)
		}
		if _, err := h.Invoke(ctx, in.Target(), arg.Addr().UnsafePointer()); err != nil {
			return err
		}
	}
	return nil
}

// entryArgument decodes a change into an EntryChange.
func entryArgument(h bridge.EntryHandler, c fields.EntryChange) (arg reflect.Value, err error) {
	arg = reflect.New(h.Arg).Elem()
	if key := arg.FieldByName("Key"); c.Key == nil {
		key.SetInt(int64(c.Index))
	} else {
		name, _, _ := fields.ReadString(c.Key)
		key.SetString(string(name))
	}
	decode := func(value []byte, member, absent string) {
		if arg.FieldByName(absent).SetBool(value == nil); value != nil && err == nil {
			_, err = h.Codec.Decode(arg.FieldByName(member).Addr().UnsafePointer(), value)
		}
	}
	decode(c.Old, "Old", "Added")
	decode(c.New, "New", "Removed")
	return arg, err
}
