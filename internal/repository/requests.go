package repository

import "slices"

// requests are the messages of this side that wait for an answer, by the context that the answer will carry. What a request is
// about says what is to be done with its answer: a *write, a handler's *waiter, an *opening and so on.
type requests struct {
	Last uint32
	Open map[uint32]any
}

// MaxContext is the highest context; 0 means that no answer is wanted.
const MaxContext = 1<<30 - 1

// Add returns the context for a new request.
func (r *requests) Add(request any) (context uint32) { return r.AddMarked(request, 0) }

// AddMarked is add for a context that also has the bits of mark, which are above MaxContext.
func (r *requests) AddMarked(request any, mark uint32) (context uint32) {
	for {
		r.Last = (r.Last + 1) & MaxContext
		if _, used := r.Open[r.Last|mark]; r.Last != 0 && !used {
			r.Open[r.Last|mark] = request
			return r.Last | mark
		}
	}
}

// Remove ends a request: it has its answer, or nobody waits for it any more.
func (r *requests) Remove(context uint32) { delete(r.Open, context) }

// RequestsOf returns the open requests of one kind, in the order of their contexts.
func RequestsOf[T any](r *requests) (list []T) {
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
