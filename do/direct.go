package do

import (
	"context"
	"reflect"
	"unsafe"
)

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
