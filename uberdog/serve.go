package uberdog

import (
	"context"
	"errors"
	"fmt"
	"reflect"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
)

// ErrBinding means that the schema binds the id to another class, or to none.
var ErrBinding = errors.New("wrong binding")

// Serve makes the repository's process serve the UberDOG at id with obj, a pointer to a registered behaviour of the class that
// the schema binds to id. Call it on the loop, or before the loop runs.
func Serve(r *ai.Repository, id do.ID, obj any) error {
	in, err := binding.Bind(obj)
	if err != nil {
		return fmt.Errorf("uberdog: serve %s: %w", id, err)
	}
	if err := bound(r.Schema(), id, declared(r.Schema(), id, in)); err != nil {
		return fmt.Errorf("uberdog: serve %s: %w", id, err)
	}
	return r.Serve(id, obj)
}

// bound checks the binding of id.
func bound(s *do.Schema, id do.ID, class *do.Class) error {
	for _, b := range s.UberDOGs() {
		switch {
		case b.ID != id:
		case b.Class != class.Name():
			return fmt.Errorf("%w: the schema has class %s there, not %s", ErrBinding, b.Class, class)
		default:
			return nil
		}
	}
	return fmt.Errorf("%w: the schema has no UberDOG there: use Registry.UberDOG", ErrBinding)
}

// declared returns the class of an object that is to serve id.
func declared(s *do.Schema, id do.ID, in *binding.Instance) *do.Class {
	for _, b := range s.UberDOGs() {
		if b.ID == id && embeds(in.GoType(), b.Class) {
			return s.Class(b.Class)
		}
	}
	return in.Object().Class()
}

// embeds reports whether a type is or embeds a struct of that name which in turn only embeds another: a subclass without fields, which
// the Go type alone does not tell from a behaviour. Repository.Serve checks it against the registry.
func embeds(rt reflect.Type, class string) bool {
	if f, ok := rt.FieldByName(class); ok && f.Anonymous {
		rt = f.Type
	}
	return rt.Name() == class && rt.NumField() == 1 && rt.Field(0).Type != reflect.TypeFor[do.Object]()
}

// Caller is the sender of an event or call: the channel of its session or process, and the session's account, zero before login
// and for processes.
type Caller = ai.Caller

// CallerOf returns the caller of the handler with this context.
func CallerOf(ctx context.Context) Caller { return ai.CallerOf(ctx) }
