package courier

import (
	"cmp"
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

const (
	// maxVisits is how many targets of one class are served at once. Most of them wait for the database, and the more
	// do, the more share each of its transactions.
	maxVisits = 128
	// maxPages is how many of these visits may be reading a page, or have one with methods still to run. Together with
	// pageBudget it limits the work between two ticks.
	maxPages = 32
	// maxWaitingVisits is how many targets wait in memory, of which half may be late. Sweeps find the others again.
	maxWaitingVisits = 1 << 16
)

// lane is a line of visits that wait. The lanes of a class take turns, so a long one holds up no other.
type lane uint8

const (
	fresh   lane = iota // for messages that were just sent, or whose time has just come
	backlog             // for those that are due together with many others
	behind              // for targets that have had their turn, and still have late messages

	lanes // their number
)

// lines has the visits that wait for the same thing, by lane.
type lines struct {
	visits [lanes][]*visit
	turn   lane // of the visit that was taken last
}

// add puts a visit at the end of its lane.
func (l *lines) add(v *visit) { l.visits[v.lane] = append(l.visits[v.lane], v) }

// next takes the first visit of the next lane that has one, or returns nil.
func (l *lines) next() *visit {
	for range lanes {
		l.turn = (l.turn + 1) % lanes
		if line := l.visits[l.turn]; len(line) > 0 {
			v := line[0]
			line[0], l.visits[l.turn] = nil, line[1:]
			return v
		}
	}
	return nil
}

// errand says why a target is visited.
type errand struct {
	lane    lane
	forward bool   // if another process runs the target, that has not been told
	resumes bool   // the visit before has made progress, for which another process may be waiting
	invited string // the claim for which that process has no method; "": none
}

// classQueue is the work for the messages that one class declares.
type classQueue struct {
	class   string
	claims  []string // of those methods
	leads   bool     // this process leads one of the claims
	hadPeer bool     // another process is, or has been, a dispatcher

	waiting lines         // visits that have not started. One that has become fresh is in two lanes
	running int           // visits that count towards maxVisits
	located lines         // visits that have found their target, and may not read a page yet
	pages   int           // visits that count towards maxPages
	drained loop.Waitlist // woken when the backlog is empty

	sweep   sweep
	parking parking
}

// queue returns the queue of a class.
func (c *Courier) queue(class string) *classQueue {
	q := c.queues[class]
	if q == nil {
		q = &classQueue{class: class}
		c.queues[class] = q
		c.ordered = append(c.ordered, q)
		slices.SortFunc(c.ordered, func(x, y *classQueue) int { return cmp.Compare(x.class, y.class) })
	}
	return q
}

// enqueue has a target visited.
func (c *Courier) enqueue(q *classQueue, target do.ID, e errand) {
	room := maxWaitingVisits
	if e.lane != fresh {
		room /= 2
	}

	v := c.visits[target]
	isNew := v == nil
	if isNew && len(c.visits) >= room {
		return
	}
	if isNew {
		v = &visit{c: c, target: target, queue: q}
		c.visits[target] = v
	}
	v.again = true
	v.forward = v.forward || e.forward
	v.resumes = v.resumes || e.resumes
	v.invited = cmp.Or(e.invited, v.invited)

	if isNew || (!v.started && e.lane == fresh && v.lane != fresh) {
		v.lane = e.lane
		v.queue.waiting.add(v)
	}
	c.startVisits(v.queue)
}

// startVisits starts as many of the waiting visits of a class as may run.
func (c *Courier) startVisits(q *classQueue) {
	for q.running < maxVisits {
		v := q.waiting.next()
		if v == nil {
			break
		}

		switch {
		case v.started:
		case c.works():
			v.start()
		default:
			v.started = true
			delete(c.visits, v.target)
		}
	}

	if len(q.waiting.visits[backlog]) == 0 {
		q.drained.Wake(&c.repo.Scheduler)
	}
}

// grantPages lets as many located visits of a class read their pages as may.
func (c *Courier) grantPages(q *classQueue) {
	for q.pages < maxPages {
		v := q.located.next()
		if v == nil {
			return
		}

		if c.visits[v.target] == v { // otherwise its wait has failed
			v.hasPage = true
			q.pages++
			v.granted.Wake(&c.repo.Scheduler)
		}
	}
}

// visitAll adds the targets of some messages to the backlog, and waits until all of that has started.
func (c *Courier) visitAll(ctx context.Context, q *classQueue, page []messagerow.Row) error {
	for i := range page {
		c.enqueue(q, page[i].Target, errand{lane: backlog, forward: true})
	}
	return c.await(ctx, &q.drained, func() bool { return len(page) == 0 || len(q.waiting.visits[backlog]) == 0 })
}
