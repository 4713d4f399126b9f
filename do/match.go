package do

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

var (
	contextType = reflect.TypeFor[context.Context]()
	errorType   = reflect.TypeFor[error]()
)

// matchMethods finds the handlers among the methods of a plan's type by their names.
func matchMethods(p *plan, side Side, construct func([]reflect.Value) []reflect.Value) (*Behaviour, error) {
	n := len(p.members)
	b := &Behaviour{plan: p, side: side, make: construct, added: p.added(), on: make([]*handler, n), clean: make([]*handler, n), validate: make([]*handler, n)}
	for _, m := range p.messages {
		b.messages.Kinds = append(b.messages.Kinds, m.kind)
	}

	ptr := reflect.PointerTo(p.rt)
	for i := range ptr.NumMethod() {
		method := ptr.Method(i)
		if err := b.match(method); err != nil {
			return nil, fmt.Errorf("do: behaviour %s: method %s: %w", p.rt.Name(), method.Name, err)
		}
	}
	return b, nil
}

// cutVerb splits the name of a method: OnHP is On and HP. ok is false for other methods, such as Online.
func cutVerb(name string) (verb, field string, ok bool) {
	for _, verb := range []string{"On", "Clean", "Validate"} {
		if field, found := strings.CutPrefix(name, verb); found && field != "" && field[0] >= 'A' && field[0] <= 'Z' {
			return verb, field, true
		}
	}
	return "", "", false
}

// match assigns one method to its field.
func (b *Behaviour) match(method reflect.Method) error {
	verb, name, ok := cutVerb(method.Name)
	if !ok {
		return nil
	}
	if verb == "On" {
		for _, l := range []struct {
			name string
			to   **handler
		}{{"Generate", &b.generate}, {"Disable", &b.disable}, {"Delete", &b.remove}, {"OwnerAway", &b.away}, {"OwnerBack", &b.back}} {
			if l.name == name {
				h, err := newHandler(method, nil, nil, false)
				*l.to = h
				return err
			}
		}
	}
	f := b.plan.class.byName[name]
	if f == nil && verb == "On" {
		if ok, err := b.matchMessage(method, name); ok {
			return err
		}
		if ok, err := b.matchEntries(method, name); ok {
			return err
		}
		if ok, err := b.matchZoneHook(method); ok {
			return err
		}
		if ok, err := b.matchGone(method, name); ok {
			return err
		}
		if name == "BeforeLeave" {
			return b.matchLeaveHook(method)
		}
		if name == "RunHere" {
			return b.matchRunHook(method)
		}
	}
	if f == nil {
		return fmt.Errorf("%w: class %s has no field %s", ErrSchema, b.plan.class, name)
	}
	i := b.plan.find(f.Number)
	m := &b.plan.members[i]
	h, err := b.handlerOf(verb, method, m)
	if err != nil {
		return err
	}
	switch verb {
	case "On":
		b.on[i], h.direct = h, directOf(m.rt, h)
		return b.audience(f)
	case "Clean":
		b.clean[i] = h
	default:
		b.validate[i] = h
	}
	return b.reviews(f)
}

// matchLeaveHook assigns OnBeforeLeave, of a class that has no field with that name.
func (b *Behaviour) matchLeaveHook(method reflect.Method) (err error) {
	if b.side != SideAI && b.side != SideAny {
		return fmt.Errorf("%w: only the AI hears that an object is about to leave, and this is a %s behaviour",
			ErrSchema, b.side)
	}

	b.leave, err = newHandler(method, reflect.TypeFor[Location](), nil, false)
	return err
}

// matchRunHook assigns OnRunHere, of a class that has no field with that name.
func (b *Behaviour) matchRunHook(method reflect.Method) (err error) {
	if b.side != SideAI && b.side != SideAny {
		return fmt.Errorf("%w: only an AI runs objects, and this is a %s behaviour", ErrSchema, b.side)
	}

	b.runHere, err = newHandler(method, nil, nil, false)
	return err
}

// handlerOf returns the handler for a method about m, if its signature is right.
func (b *Behaviour) handlerOf(verb string, method reflect.Method, m *member) (*handler, error) {
	switch {
	case verb == "Clean" && m.field.Kind == FieldState:
		return newHandler(method, m.arg, m.arg, true)
	case verb == "Validate" && m.field.Kind == FieldState:
		return newHandler(method, m.arg, nil, true)
	case verb != "On":
		return nil, fmt.Errorf("%w: %s is no state field: Clean and Validate are about those", ErrSchema, m.field)
	case m.input != nil:
		return newHandler(method, inputTypeOf(m.rt), nil, false)
	case m.field.Kind == FieldCall:
		return newHandler(method, m.arg, m.res, true)
	}
	return newHandler(method, m.arg, nil, false)
}

// newHandler checks a method's signature: func([ctx,] arg) (res, error). arg and res may be nil for none. The error is optional
// unless fails is true.
func newHandler(method reflect.Method, arg, res reflect.Type, fails bool) (*handler, error) {
	h := &handler{fn: method.Func, on: method.Type.In(0), arg: arg, answers: res != nil}
	ft := method.Type
	in := 1 // after the receiver
	if in < ft.NumIn() && ft.In(in) == contextType && arg != contextType {
		h.ctx = true
		in++
	}
	ok := !ft.IsVariadic()
	if arg != nil {
		ok = ok && in < ft.NumIn() && ft.In(in) == arg
		in++
	}
	ok = ok && in == ft.NumIn()
	out := 0
	if res != nil {
		ok = ok && out < ft.NumOut() && ft.Out(out) == res
		out++
	}
	if out < ft.NumOut() && ft.Out(out) == errorType {
		h.fails = true
		out++
	}
	ok = ok && out == ft.NumOut() && (h.fails || !fails)
	if !ok {
		return nil, fmt.Errorf("%w: it is %s, want %s", ErrSchema, signature(ft), wanted(arg, res, fails))
	}
	return h, nil
}

// signature is the type of a method without its receiver.
func signature(ft reflect.Type) string {
	var in, out []string
	for i := 1; i < ft.NumIn(); i++ {
		in = append(in, ft.In(i).String())
	}
	if ft.IsVariadic() {
		in[len(in)-1] = "..." + ft.In(ft.NumIn()-1).Elem().String()
	}
	for i := range ft.NumOut() {
		out = append(out, ft.Out(i).String())
	}
	return "func(" + strings.Join(in, ", ") + ")" + results(out)
}

// results returns a result list in Go's syntax.
func results(out []string) string {
	switch len(out) {
	case 0:
		return ""
	case 1:
		return " " + out[0]
	}
	return " (" + strings.Join(out, ", ") + ")"
}

// wanted returns the signature that newHandler accepts, with optional parts in brackets.
func wanted(arg, res reflect.Type, fails bool) string {
	in := "[context.Context]"
	if arg != nil {
		in = "[context.Context,] " + arg.String()
	}
	switch {
	case res != nil:
		return "func(" + in + ")" + results([]string{res.String(), "error"})
	case fails:
		return "func(" + in + ") error"
	}
	return "func(" + in + ") [error]"
}

// audience refuses a handler that would never be called, because this side does not receive the field.
func (b *Behaviour) audience(f *Field) error {
	told := f.Keywords.Handlers()
	switch b.side {
	case SideAI:
		if f.Kind != FieldCall && f.Settable() && !told.Any(fields.Runs) {
			return fmt.Errorf("%w: clients may set %s, but the AI never hears of it: add airecv", ErrSchema, f)
		}
	case SideClient:
		if !told.Any(fields.Views | fields.Owns) {
			return fmt.Errorf("%w: clients never hear of %s: it is neither broadcast nor ownrecv", ErrSchema, f)
		}
	case SideOwner:
		if !told.Any(fields.Owns) {
			return fmt.Errorf("%w: an owner view only hears ownrecv fields, and %s is not one", ErrSchema, f)
		}
	case SideUberDOG:
		if f.Kind == FieldState || f.Kind == FieldMolecular {
			return fmt.Errorf("%w: an UberDOG has no state, and %s is a %s field", ErrSchema, f, f.Kind)
		}
	}
	return nil
}

// reviews refuses a Clean or Validate method that would never be called.
func (b *Behaviour) reviews(f *Field) error {
	switch {
	case !f.Keywords.Has(fields.Review):
		return fmt.Errorf("%w: what clients set in %s does not pass by the AI: add review", ErrSchema, f)
	case b.side == SideClient || b.side == SideOwner:
		return fmt.Errorf("%w: values are cleaned and validated by the AI, and this is a %s behaviour", ErrSchema, b.side)
	}
	return nil
}

// reflect.Value.Call costs more than most handlers do. Events, inputs and calls have the types of their handlers as type parameters, so they
// can call them without it. Only the receiver's type is unknown to them, and that is a pointer, which is passed like any other.

// directCall calls a method of the object at target. reply is nil if the method has none.
type directCall func(ctx context.Context, target, arg unsafe.Pointer) (reply unsafe.Pointer, err error)

// directOf returns the call of the On method of a member of the type rt, or nil if that takes reflection.
func directOf(rt reflect.Type, h *handler) directCall {
	if member, ok := reflect.New(rt).Interface().(interface{ direct(*handler) directCall }); ok {
		return member.direct(h)
	}
	return nil
}

func (*Event[T]) direct(h *handler) directCall { return withoutReply[T](h) }
func (*Input[T]) direct(h *handler) directCall { return withoutReply[T](h) }

func withoutReply[T any](h *handler) directCall {
	if f, ok := methodAs[func(unsafe.Pointer, T)](h); ok {
		return func(_ context.Context, o, arg unsafe.Pointer) (unsafe.Pointer, error) {
			f(o, *(*T)(arg))
			return nil, nil
		}
	}
	if f, ok := methodAs[func(unsafe.Pointer, context.Context, T)](h); ok {
		return func(ctx context.Context, o, arg unsafe.Pointer) (unsafe.Pointer, error) {
			f(o, ctx, *(*T)(arg))
			return nil, nil
		}
	}
	if f, ok := methodAs[func(unsafe.Pointer, T) error](h); ok {
		return func(_ context.Context, o, arg unsafe.Pointer) (unsafe.Pointer, error) { return nil, f(o, *(*T)(arg)) }
	}
	if f, ok := methodAs[func(unsafe.Pointer, context.Context, T) error](h); ok {
		return func(ctx context.Context, o, arg unsafe.Pointer) (unsafe.Pointer, error) {
			return nil, f(o, ctx, *(*T)(arg))
		}
	}
	return nil
}

func (*Call[Req, Res]) direct(h *handler) directCall {
	if f, ok := methodAs[func(unsafe.Pointer, Req) (Res, error)](h); ok {
		return func(_ context.Context, o, arg unsafe.Pointer) (unsafe.Pointer, error) {
			res, err := f(o, *(*Req)(arg))
			return unsafe.Pointer(&res), err
		}
	}
	if f, ok := methodAs[func(unsafe.Pointer, context.Context, Req) (Res, error)](h); ok {
		return func(ctx context.Context, o, arg unsafe.Pointer) (unsafe.Pointer, error) {
			res, err := f(o, ctx, *(*Req)(arg))
			return unsafe.Pointer(&res), err
		}
	}
	return nil
}

// methodAs returns a handler's method as a function of the type F, if the two types differ only in the receiver.
func methodAs[F any](h *handler) (f F, ok bool) {
	is, want := h.fn.Type(), reflect.TypeFor[F]()
	ok = is.NumIn() == want.NumIn() && is.NumOut() == want.NumOut()
	for i := 1; ok && i < is.NumIn(); i++ {
		ok = is.In(i) == want.In(i)
	}
	for i := 0; ok && i < is.NumOut(); i++ {
		ok = is.Out(i) == want.Out(i)
	}
	if ok {
		f = *(*F)(box(h.fn))
	}
	return f, ok
}

// ErrOverlooked is wrapped by errors about code that compiles but has no effect. They say what to write instead.
var ErrOverlooked = errors.New("overlooked")

// As returns an object of a class or behaviour as a *T: its own type, or a behaviour, class or base class that it embeds, at any
// depth. ok is false if it is none of these, and for a base class with a field that the object's class hides, by redefines or shared: what
// is assigned to that member would never be saved.
func As[T any](target any) (t *T, ok bool) {
	if t, ok = target.(*T); ok {
		return t, t != nil
	}
	at, rt, ok := pointerOf(target)
	if !ok {
		return nil, false
	}
	p, err := planOf(rt)
	if err != nil {
		return nil, false
	}
	for _, layers := range [...][]layer{p.layers, p.bases} {
		for _, l := range layers {
			if l.rt == reflect.TypeFor[T]() {
				return (*T)(unsafe.Add(at, l.offset)), true
			}
		}
	}
	return nil, false
}

// added returns the members that a behaviour, and the behaviours that it embeds, add to the class.
func (p *plan) added() (all []layer) {
	for i, l := range p.layers[:len(p.layers)-1] {
		for j := range l.rt.NumField() {
			if f := l.rt.Field(j); l.offset+f.Offset != p.layers[i+1].offset || f.Type != p.layers[i+1].rt {
				all = append(all, layer{f.Type, l.offset + f.Offset})
			}
		}
	}
	return all
}

// Complete sets the members that a behaviour adds to its class, if they have Go's zero value, as the behaviour's function would
// have. It is for objects that were not made by that function.
func (b *Behaviour) Complete(in *Instance) error {
	if b.make == nil || in.plan.rt != b.plan.rt {
		return nil
	}
	made := unsafe.Pointer(nil)
	for _, l := range b.added {
		member := reflect.NewAt(l.rt, unsafe.Add(in.base, l.offset)).Elem()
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
		member.Set(reflect.NewAt(l.rt, unsafe.Add(made, l.offset)).Elem())
	}
	return nil
}

// MissedDefaults returns the fields that have Go's zero value instead of their default, because the object was not made by New.
func (in *Instance) MissedDefaults() (missed []*Field) {
	for i := range in.plan.members {
		m := &in.plan.members[i]
		if !in.defaulted && m.field.Default != nil && !bytes.Equal(m.zero, m.field.initial) && bytes.Equal(in.narrowed(m, in.encode(i)), m.zero) {
			missed = append(missed, m.field)
		}
	}
	return missed
}

// Overlooked returns what a process of a side would not do with the objects of a behaviour although the game seems to want it:
// use another behaviour, or answer a call. It returns nil if there is nothing. Errors wrap ErrOverlooked.
func (r *Registry) Overlooked(b *Behaviour, side Side) error {
	class, name := b.plan.class, b.plan.rt.Name()
	used, clients := r.behaviours[behaviourKey{class.name, side}], r.behaviours[behaviourKey{class.name, SideClient}]
	switch {
	case used == nil && clients != nil && clients.guessed && !r.clients.Load():
		return fmt.Errorf("do: %w: %s is for clients, because its name does not end in %s: call it %[2]s%[3]s, or register it by BehaveAs",
			ErrOverlooked, clients.plan.rt.Name(), side.suffix())
	case used != nil && b.side == SideAny:
		return fmt.Errorf("do: %w: a %s has none of the methods of %s: make it by do.New[%[3]s]", ErrOverlooked, name, used.plan.rt.Name())
	}
	var unanswered []string
	for i, m := range b.plan.members {
		if m.field.Kind != FieldCall || m.field.OwnerAnswers() || b.on[i] != nil {
			continue
		}
		if _, hidden := reflect.PointerTo(b.plan.rt).MethodByName(m.field.Name); hidden {
			return fmt.Errorf("do: %w: nothing answers the call %s: %s has a method %s: call it On%[4]s", ErrOverlooked, m.field, name, m.field.Name)
		}
		unanswered = append(unanswered, fmt.Sprintf("On%s %s", m.field.Name, wanted(m.arg, m.res, true)))
	}
	if len(unanswered) == 0 {
		return nil
	}
	if b.side == SideAny {
		name = fmt.Sprintf("a type %s%s that embeds %[1]s, and is registered by Behave,", name, side.suffix())
	}
	return fmt.Errorf("do: %w: nothing answers calls of %s: give %s the method %s", ErrOverlooked, class, name, strings.Join(unanswered, ", "))
}
