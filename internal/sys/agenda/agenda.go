// Package agenda has a list of things ordered by the time when they are due.
package agenda

import (
	"cmp"
	"slices"
)

// Entry is embedded in the items of a List. An item can be on one list at a time.
type Entry struct {
	at    int64
	place int // index in the heap, from 1; 0: on no list
}

func (e *Entry) entry() *Entry { return e }

// Item is a pointer to a struct with an Entry.
type Item interface{ entry() *Entry }

// List returns the item that is due first, and of several with the same time the one that was added first. The zero value is
// ready to use.
type List[T Item] struct {
	heap   []slot[T]
	number uint64
}

// slot has all that ordering reads. Thousands of items are far apart in memory, and each look at one would miss the cache.
type slot[T Item] struct {
	at     int64
	number uint64 // order of adding: breaks ties
	entry  *Entry
	item   T
}

func (s *slot[T]) before(t *slot[T]) bool { return s.at < t.at || s.at == t.at && s.number < t.number }

// Len returns the number of items.
func (l *List[T]) Len() int { return len(l.heap) }

// Add adds x, which must not be on a list, with the time when it is due.
func (l *List[T]) Add(at int64, x T) {
	l.number++
	x.entry().at = at
	l.heap = append(l.heap, slot[T]{})
	l.fill(len(l.heap)-1, slot[T]{at, l.number, x.entry(), x})
}

// Remove removes x if it is on the list.
func (l *List[T]) Remove(x T) {
	e := x.entry()
	i, n := e.place-1, len(l.heap)-1
	if i < 0 || i > n || l.heap[i].entry != e {
		return
	}
	last := l.heap[n]
	l.heap[n], l.heap, e.place = slot[T]{}, l.heap[:n], 0
	if i < n {
		l.fill(i, last)
	}
}

// fill moves a gap in the heap up or down to where s belongs, and puts s there.
func (l *List[T]) fill(gap int, s slot[T]) {
	h := l.heap
	for {
		next := 2*gap + 1
		if next+1 < len(h) && h[next+1].before(&h[next]) {
			next++
		}
		if parent := (gap - 1) / 2; gap > 0 && s.before(&h[parent]) {
			next = parent
		} else if next >= len(h) || s.before(&h[next]) {
			break
		}
		h[gap] = h[next]
		h[gap].entry.place, gap = gap+1, next
	}
	h[gap], s.entry.place = s, gap+1
}

// At returns the time for which x was last added.
func (l *List[T]) At(x T) int64 { return x.entry().at }

// First returns the item that is due first. The list must not be empty.
func (l *List[T]) First() T { return l.heap[0].item }

// Due reports whether an item is due at a time.
func (l *List[T]) Due(now int64) bool { return len(l.heap) > 0 && l.heap[0].at <= now }

// All returns all items in the order in which they were added.
func (l *List[T]) All() (all []T) {
	for _, s := range slices.SortedFunc(slices.Values(l.heap), func(a, b slot[T]) int { return cmp.Compare(a.number, b.number) }) {
		all = append(all, s.item)
	}
	return all
}
