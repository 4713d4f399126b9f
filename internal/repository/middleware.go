package repository

import (
	"context"

	"github.com/otpd/otpd/do"
)

// Invocation is a call or an event that is about to be handled.
type Invocation struct {
	Class  string
	Field  string
	Object do.ID
	Arg    any // has the type of the On method's argument; nil if that takes none
}

// Next runs the rest of the middleware, and then the On method.
type Next = func(ctx context.Context, arg any) (reply any, err error)

// Middleware runs around the On methods of calls and events.
type Middleware func(ctx context.Context, in Invocation, next Next) (reply any, err error)

// Use adds middleware inside of the earlier ones.
func (s *State) Use(inner Middleware) {
	outer := s.middleware
	if s.middleware = inner; outer == nil {
		return
	}
	s.middleware = func(ctx context.Context, in Invocation, next Next) (any, error) {
		return outer(ctx, in, func(ctx context.Context, arg any) (any, error) {
			in.Arg = arg
			return inner(ctx, in, next)
		})
	}
}

// Around returns m as it runs around the method of one field of o.
func (m Middleware) Around(o *Object, f *do.Field) do.Around {
	return func(ctx context.Context, arg any, method Next) (any, error) {
		return m(ctx, Invocation{Class: o.Class.Name(), Field: f.Name, Object: o.ID, Arg: arg}, method)
	}
}

// around returns what runs around the activity's On method, or nil.
func (a *Activity) around() do.Around {
	if a.s.middleware == nil || a.Field.Kind != do.FieldCall && a.Field.Kind != do.FieldEvent {
		return nil
	}
	return a.s.middleware.Around(a.Object, a.Field)
}
