package bridge

import (
	"context"
	"reflect"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/tracking"
	"github.com/otpd/otpd/internal/messagekind"
)

// Behaviour has the handlers of one Go type. Package do finds them when the type is registered, and package binding
// calls them. It is immutable once the registry is complete.
type Behaviour struct {
	Plan    *tracking.Plan
	ForSide uint8            // a do.Side
	Guessed bool             // the side is not part of the type's name
	Added   []tracking.Layer // members that the class does not have

	// Make calls the function that was given to Behave. If it is nil, objects begin as a zero struct.
	Make func([]reflect.Value) []reflect.Value

	// The methods about fields, by index in Plan.Members. Any handler is nil if the type lacks the method.
	On, Clean, Validate []*Handler

	OnGenerate, OnDisable, OnDelete *Handler
	OnBeforeLeave, OnRunHere        *Handler
	OnOwnerAway, OnOwnerBack        *Handler

	Entries    map[fields.Number]EntryHandler
	Zones      [len(ZoneHooks)]*Handler
	MessageSet messagekind.Set
}

// ZoneHooks are the methods by which the AI of a paged parent hears of its zones.
var ZoneHooks = [...]string{"OnZoneGenerate", "OnZoneWake", "OnZoneSleep"}

// Handler is one method. Its argument and its reply are passed by pointers, which codecs decode to and encode from.
type Handler struct {
	Fn      reflect.Value // of the method, with the receiver as first argument
	Direct  DirectCall    // nil: Fn is called by reflection
	On      reflect.Type  // the receiver
	Ctx     bool          // it takes a context
	Arg     reflect.Type  // nil: it has no argument
	Fails   bool          // the last result is an error
	Answers bool          // the first of two results is a value
}

// DirectCall calls a method of the object at target. reply is nil if the method has none.
type DirectCall func(ctx context.Context, target, arg unsafe.Pointer) (reply unsafe.Pointer, err error)

// EntryHandler is a method like OnItemsEntry.
type EntryHandler struct {
	*Handler
	Codec *fields.Codec // of an entry
}

// Invoke calls the method of a Go object with a decoded argument. It returns the reply, or nil if the method has none.
func (h *Handler) Invoke(ctx context.Context, object any, arg unsafe.Pointer) (unsafe.Pointer, error) {
	target := reflect.ValueOf(object)
	if h.Direct != nil && target.Type() == h.On {
		return h.Direct(ctx, target.UnsafePointer(), arg)
	}
	args := append(make([]reflect.Value, 0, 3), target)
	if h.Ctx {
		args = append(args, reflect.ValueOf(ctx))
	}
	if h.Arg != nil {
		args = append(args, reflect.NewAt(h.Arg, arg).Elem())
	}
	out := h.Fn.Call(args)
	if h.Fails {
		if err, _ := out[len(out)-1].Interface().(error); err != nil {
			return nil, err
		}
	}
	if !h.Answers {
		return nil, nil
	}
	return Box(out[0]), nil
}

// Box returns a pointer to a copy of v.
func Box(v reflect.Value) unsafe.Pointer {
	p := reflect.New(v.Type())
	p.Elem().Set(v)
	return p.UnsafePointer()
}
