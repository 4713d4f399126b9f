package repository

import "slices"

// requests are the messages of this side that wait for an answer, by the context that the answer will carry. What a request is
// about says what is to be done with its answer: a *write, a handler's *waiter, an *opening and so on.
type requests struct {
	last uint32
	open map[uint32]any
}

// maxContext is the highest context; 0 means that no answer is wanted.
const maxContext = 1<<30 - 1

// add returns the context for a new request.
func (r *requests) add(request any) (context uint32) { return r.addMarked(request, 0) }

// addMarked is add for a context that also has the bits of mark, which are above maxContext.
func (r *requests) addMarked(request any, mark uint32) (context uint32) {
	for {
		r.last = (r.last + 1) & maxContext
		if _, used := r.open[r.last|mark]; r.last != 0 && !used {
			r.open[r.last|mark] = request
			return r.last | mark
		}
	}
}

// remove ends a request: it has its answer, or nobody waits for it any more.
func (r *requests) remove(context uint32) { delete(r.open, context) }

// requestsOf returns the open requests of one kind, in the order of their contexts.
func requestsOf[T any](r *requests) (list []T) {
	var contexts []uint32
	for context, x := range r.open {
		if _, ok := x.(T); ok {
			contexts = append(contexts, context)
		}
	}
	slices.Sort(contexts)
	for _, context := range contexts {
		list = append(list, r.open[context].(T))
	}
	return list
}
