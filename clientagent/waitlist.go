package clientagent

import (
	"iter"
	"math"
	"slices"
)

// waitlist has the watches of a session whose feeds were put off. Under a budget most of them wait for many ticks, so
// it finds the most urgent ones without looking at the others.
type waitlist struct {
	// lines has a line for each distance, ascending by toldAt. So each line is in the order of urgency.
	lines [][]waiter
	n     int  // of all waiters
	stale bool // watches may have been closed, or be in the line of an earlier distance
}

// waiter repeats the toldAt of its watch, which then need not be fetched from memory before its turn.
type waiter struct {
	watch  *placeWatch
	toldAt int64
}

func (l *waitlist) add(w *placeWatch) {
	for len(l.lines) <= int(w.distance) {
		l.lines = append(l.lines, nil)
	}

	line := append(l.lines[w.distance], waiter{})
	i := len(line) - 1
	for ; i > 0 && line[i-1].toldAt > w.toldAt; i-- {
		line[i] = line[i-1]
	}
	line[i] = waiter{w, w.toldAt}

	l.lines[w.distance] = line
	l.n++
}

// remove removes a watch that is in the list. The list must not be stale.
func (l *waitlist) remove(w *placeWatch) {
	l.lines[w.distance] = slices.DeleteFunc(l.lines[w.distance], func(x waiter) bool { return x.watch == w })
	l.n--
}

func (l *waitlist) all() iter.Seq[*placeWatch] {
	return func(yield func(*placeWatch) bool) {
		for _, line := range l.lines {
			for _, x := range line {
				if !yield(x.watch) {
					return
				}
			}
		}
	}
}

// review removes the watches that keep rejects, and moves the others to the lines of their present distances.
func (l *waitlist) review(keep func(*placeWatch) bool) {
	var moved []*placeWatch
	for distance, line := range l.lines {
		kept := line[:0]
		for _, x := range line {
			switch {
			case !keep(x.watch):
			case int(x.watch.distance) == distance:
				kept = append(kept, x)
			default:
				moved = append(moved, x.watch)
			}
		}

		clear(line[len(kept):])
		l.lines[distance] = kept
		l.n -= len(line) - len(kept)
	}

	for _, w := range moved {
		l.add(w)
	}
	l.stale = false
}

// turns is one pass through a waitlist, the most urgent watch first. It merges the lines. Until the pass is over,
// nothing else may use the list.
type turns struct {
	list    *waitlist
	now     int64
	heads   []turn                    // one for each line that has waiters left; the last one is the most urgent
	cursors [math.MaxUint8 + 1]cursor // by distance
}

// turn is the claim of a line's next waiter on a session's budget.
type turn struct {
	priority float64 // grows with nearness and with the wait, so nothing starves
	distance uint8
	near     bool // the waiter may overdraw the budget
}

// cursor is how far a pass has come in a line.
type cursor struct {
	next int // index of the waiter whose turn comes next
	kept int // so many of those before it go on waiting, and were moved to the front of the line
}

func (ts *turns) begin(l *waitlist, now int64) {
	ts.list, ts.now = l, now
	for distance, line := range slices.Backward(l.lines) {
		if len(line) > 0 {
			ts.cursors[distance] = cursor{}
			ts.push(uint8(distance), line[0])
		}
	}
}

// first returns the most urgent turn and its watch, or nil when the pass is over.
func (ts *turns) first() (*turn, *placeWatch) {
	if len(ts.heads) == 0 {
		ts.list = nil
		return nil, nil
	}

	x := &ts.heads[len(ts.heads)-1]
	return x, ts.list.lines[x.distance][ts.cursors[x.distance].next].watch
}

// keep ends the first turn. Its watch goes on waiting.
func (ts *turns) keep() {
	x, _ := ts.first()
	line, c := ts.list.lines[x.distance], &ts.cursors[x.distance]
	line[c.kept] = line[c.next]
	c.kept++
	ts.advance()
}

// advance ends the first turn. Its watch leaves the list.
func (ts *turns) advance() {
	distance := ts.pop()
	line, c := ts.list.lines[distance], &ts.cursors[distance]

	c.next++
	if c.next < len(line) {
		ts.push(distance, line[c.next])
	} else {
		ts.compact(distance)
	}
}

// closeLine ends the first turn and all that follow in its line. Their watches go on waiting. It returns their number.
func (ts *turns) closeLine() int {
	distance := ts.pop()
	ts.compact(distance)
	return len(ts.list.lines[distance]) - ts.cursors[distance].kept
}

// compact closes the gap that the pass has left in a line.
func (ts *turns) compact(distance uint8) {
	c := ts.cursors[distance]
	ts.list.lines[distance] = slices.Delete(ts.list.lines[distance], c.kept, c.next)
	ts.list.n -= c.next - c.kept
}

func (ts *turns) pop() (distance uint8) {
	last := len(ts.heads) - 1
	distance = ts.heads[last].distance
	ts.heads = ts.heads[:last]
	return distance
}

// push adds the turn of a waiter to the heads.
func (ts *turns) push(distance uint8, x waiter) {
	waited := ts.now - x.toldAt
	priority := float64(waited) / float64(1+int(distance)*int(distance))

	i := len(ts.heads)
	ts.heads = append(ts.heads, turn{})
	for ; i > 0 && ts.heads[i-1].priority > priority; i-- {
		ts.heads[i] = ts.heads[i-1]
	}
	ts.heads[i] = turn{priority, distance, distance <= nearCells || waited >= farOverdue}
}
