package repository

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// Requests are the messages of this side that wait for an answer, by the context that the answer will carry. What a
// request is about says what is to be done with its answer: a write, a waiting handler, an interest and so on.
type Requests struct {
	Last uint32
	Open map[uint32]any
}

// MaxContext is the highest context; 0 means that no answer is wanted.
const MaxContext = 1<<30 - 1

// Add returns the context for a new request.
func (r *Requests) Add(request any) (context uint32) { return r.AddMarked(request, 0) }

// AddMarked is Add for a context that also has the bits of mark, which are above MaxContext.
func (r *Requests) AddMarked(request any, mark uint32) (context uint32) {
	r.Last = r.Next(mark)
	r.Open[r.Last|mark] = request
	return r.Last | mark
}

// Next returns the first number after Last that is free as a context with the bits of mark.
func (r *Requests) Next(mark uint32) uint32 {
	for n := r.Last; ; {
		n = (n + 1) & MaxContext
		if _, used := r.Open[n|mark]; n != 0 && !used {
			return n
		}
	}
}

// Remove ends a request: it has its answer, or nobody waits for it any more.
func (r *Requests) Remove(context uint32) { delete(r.Open, context) }

// RequestsOf returns the open requests of one kind, in the order of their contexts.
func RequestsOf[T any](r *Requests) (list []T) {
	var contexts []uint32
	for context, x := range r.Open {
		if _, ok := x.(T); ok {
			contexts = append(contexts, context)
		}
	}
	slices.Sort(contexts)
	for _, context := range contexts {
		list = append(list, r.Open[context].(T))
	}
	return list
}

// SortedKeys returns the keys of a map in ascending order.
func SortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }

// errLeft is the error of handlers whose last write has left when the repository is closed: its outcome stays unknown.
var errLeft = fmt.Errorf("%w: %w", loop.ErrClosed, &wire.Error{Code: wire.CodeUnknown})

// ClosedError returns the error of a handler whose last write has no answer when the repository is closed.
func ClosedError(d loop.Delivery) error {
	if d == loop.Sent {
		return errLeft
	}
	return loop.ErrClosed
}

// DefaultTimeout limits calls and requests whose context has no deadline.
const DefaultTimeout = 10 * time.Second
