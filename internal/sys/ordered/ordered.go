// Package ordered removes items from long lists without going through them, and keeps the order of the rest.
package ordered

import "slices"

// Without removes the first occurrence of x from a list, if there is one. It is for lists whose items leave in about
// the order in which they came: it takes the time of the items before x, however many follow.
func Without[S ~[]T, T comparable](list S, x T) S {
	i := slices.Index(list, x)
	if i < 0 {
		return list
	}
	if i >= len(list)/2 {
		return slices.Delete(list, i, i+1)
	}

	copy(list[1:], list[:i])
	clear(list[:1])
	return list[1:]
}

// Set is for lists of thousands, whose items leave one by one and in any order. Adding and removing take constant time
// on average. The zero value is ready to use, and a nil *Set can be read.
type Set[T comparable] struct {
	items  []T       // with the zero value in place of a removed item
	places map[T]int // the index of each item
}

// Len returns the number of items.
func (s *Set[T]) Len() int {
	if s == nil {
		return 0
	}
	return len(s.places)
}

// Has reports whether x is in the set.
func (s *Set[T]) Has(x T) bool {
	if s == nil {
		return false
	}
	_, ok := s.places[x]
	return ok
}

// Add adds x at the end, unless it is in the set. x must not be the zero value.
func (s *Set[T]) Add(x T) {
	if s.Has(x) {
		return
	}
	if s.places == nil {
		s.places = make(map[T]int)
	}

	s.places[x] = len(s.items)
	s.items = append(s.items, x)
}

// Remove removes x if it is in the set.
func (s *Set[T]) Remove(x T) {
	i, ok := s.places[x]
	if !ok {
		return
	}

	var none T
	s.items[i] = none
	delete(s.places, x)
	if len(s.items) <= 2*len(s.places) {
		return
	}

	kept := s.items[:0]
	for item := range s.All {
		s.places[item] = len(kept)
		kept = append(kept, item)
	}
	clear(s.items[len(kept):])
	s.items = kept
}

// All yields the items in the order in which they were added. The set must not change meanwhile.
func (s *Set[T]) All(yield func(T) bool) {
	if s == nil {
		return
	}

	var none T
	for _, x := range s.items {
		if x != none && !yield(x) {
			return
		}
	}
}
