package do

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
)

var (
	contextType = reflect.TypeFor[context.Context]()
	errorType   = reflect.TypeFor[error]()
)

// matcher assigns the methods of a Go type to the handlers of its behaviour.
type matcher struct {
	*bridge.Behaviour
	plan *plan
	side Side
}

type (
	handler    = bridge.Handler
	directCall = bridge.DirectCall
)

// matchMethods finds the handlers among the methods of a plan's type by their names.
func matchMethods(p *plan, side Side, construct func([]reflect.Value) []reflect.Value) (*bridge.Behaviour, error) {
	n := len(p.Members)
	b := &matcher{plan: p, side: side, Behaviour: &bridge.Behaviour{
		Plan: &p.Plan, ForSide: uint8(side), Make: construct, Added: p.added(),
		On: make([]*handler, n), Clean: make([]*handler, n), Validate: make([]*handler, n),
	}}
	for _, m := range p.Messages {
		b.MessageSet.Kinds = append(b.MessageSet.Kinds, m.Kind)
	}

	ptr := reflect.PointerTo(p.Type)
	for i := range ptr.NumMethod() {
		method := ptr.Method(i)
		if err := b.match(method); err != nil {
			return nil, fmt.Errorf("do: behaviour %s: method %s: %w", p.Type.Name(), method.Name, err)
		}
	}
	if err := b.checkGoneMethods(); err != nil {
		return nil, fmt.Errorf("do: behaviour %s: %w", p.Type.Name(), err)
	}
	return b.Behaviour, nil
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
func (b *matcher) match(method reflect.Method) error {
	verb, name, ok := cutVerb(method.Name)
	if !ok {
		return nil
	}
	if verb == "On" {
		for _, l := range []struct {
			name string
			to   **handler
		}{
			{"Generate", &b.OnGenerate},
			{"Disable", &b.OnDisable},
			{"Delete", &b.OnDelete},
			{"OwnerAway", &b.OnOwnerAway},
			{"OwnerBack", &b.OnOwnerBack},
		} {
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
		if ok, err := b.matchAccountHook(method, name); ok {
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
	i := b.plan.Find(f.Number)
	m := &b.plan.Members[i]
	h, err := b.handlerOf(verb, method, m)
	if err != nil {
		return err
	}
	switch verb {
	case "On":
		b.On[i], h.Direct = h, directOf(m.GoType, h)
		return b.audience(f)
	case "Clean":
		b.Clean[i] = h
	default:
		b.Validate[i] = h
	}
	return b.reviews(f)
}

// matchLeaveHook assigns OnBeforeLeave, of a class that has no field with that name.
func (b *matcher) matchLeaveHook(method reflect.Method) (err error) {
	if b.side != SideAI && b.side != SideAny {
		return fmt.Errorf("%w: only the AI hears that an object is about to leave, and this is a %s behaviour",
			ErrSchema, b.side)
	}

	b.OnBeforeLeave, err = newHandler(method, reflect.TypeFor[Location](), nil, false)
	return err
}

// matchRunHook assigns OnRunHere, of a class that has no field with that name.
func (b *matcher) matchRunHook(method reflect.Method) (err error) {
	if b.side != SideAI && b.side != SideAny {
		return fmt.Errorf("%w: only an AI runs objects, and this is a %s behaviour", ErrSchema, b.side)
	}

	b.OnRunHere, err = newHandler(method, nil, nil, false)
	return err
}

// handlerOf returns the handler for a method about m, if its signature is right.
func (b *matcher) handlerOf(verb string, method reflect.Method, m *member) (*handler, error) {
	switch {
	case verb == "Clean" && m.Kind == FieldState:
		return newHandler(method, m.Arg, m.Arg, true)
	case verb == "Validate" && m.Kind == FieldState:
		return newHandler(method, m.Arg, nil, true)
	case verb != "On":
		return nil, fmt.Errorf("%w: %s is no state field: Clean and Validate are about those", ErrSchema, m.Field)
	case m.Input != nil:
		return newHandler(method, inputTypeOf(m.GoType), nil, false)
	case m.Kind == FieldCall:
		return newHandler(method, m.Arg, m.Res, true)
	}
	return newHandler(method, m.Arg, nil, false)
}

// newHandler checks a method's signature: func([ctx,] arg) (res, error). arg and res may be nil for none. The error is optional
// unless fails is true.
func newHandler(method reflect.Method, arg, res reflect.Type, fails bool) (*handler, error) {
	h := &handler{Fn: method.Func, On: method.Type.In(0), Arg: arg, Answers: res != nil}
	ft := method.Type
	in := 1 // after the receiver
	if in < ft.NumIn() && ft.In(in) == contextType && arg != contextType {
		h.Ctx = true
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
		h.Fails = true
		out++
	}
	ok = ok && out == ft.NumOut() && (h.Fails || !fails)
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
func (b *matcher) audience(f *Field) error {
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
func (b *matcher) reviews(f *Field) error {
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
	is, want := h.Fn.Type(), reflect.TypeFor[F]()
	ok = is.NumIn() == want.NumIn() && is.NumOut() == want.NumOut()
	for i := 1; ok && i < is.NumIn(); i++ {
		ok = is.In(i) == want.In(i)
	}
	for i := 0; ok && i < is.NumOut(); i++ {
		ok = is.Out(i) == want.Out(i)
	}
	if ok {
		f = *(*F)(bridge.Box(h.Fn))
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
	for _, layers := range [...][]layer{p.Layers, p.bases} {
		for _, l := range layers {
			if l.GoType == reflect.TypeFor[T]() {
				return (*T)(unsafe.Add(at, l.Offset)), true
			}
		}
	}
	return nil, false
}

// added returns the members that a behaviour, and the behaviours that it embeds, add to the class.
func (p *plan) added() (all []layer) {
	for i, l := range p.Layers[:len(p.Layers)-1] {
		for j := range l.GoType.NumField() {
			if f := l.GoType.Field(j); l.Offset+f.Offset != p.Layers[i+1].Offset || f.Type != p.Layers[i+1].GoType {
				all = append(all, layer{GoType: f.Type, Offset: l.Offset + f.Offset})
			}
		}
	}
	return all
}
