package courier

import (
	"cmp"
	"context"
	"time"

	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

const (
	// sweepEvery is how often a dispatcher reads the messages of a class that are due, from the oldest on. So it is
	// how late a message is if its notice was lost. Messages that are due later than the next sweep are not read.
	sweepEvery = 2 * time.Second
	// sweepGap is the least time between two sweeps for messages whose times are close to each other.
	sweepGap = 20 * time.Millisecond
	// sweepPage is how many rows a sweep reads at once.
	sweepPage = 128
	// longestRest limits the pause after a backlog, which is otherwise as long as that took.
	longestRest = 10 * time.Second
)

// sweep is the dispatcher's search for the messages of one class. It never waits for visits, so it sees each message
// when its time comes. If more than a page is due at once, it leaves those to readBacklog, and skips them.
type sweep struct {
	running bool
	next    int64           // when the next regular sweep is due
	last    *messagerow.Row // behind which it goes on; nil: it begins with the oldest message
	at      int64           // when a message is due that needs a sweep; 0: none is known
	timer   *loop.Timer

	hasBacklog bool  // readBacklog is running
	skipped    bool  // messages were skipped since that has asked for its last page
	restsUntil int64 // before this, no sweep goes back to the oldest message
}

// sweepAt has a class swept at a time, or earlier.
func (c *Courier) sweepAt(q *classQueue, at int64) {
	s := &q.sweep
	if !c.dispatches(q) || (s.at != 0 && s.at <= at) {
		return
	}

	c.repo.Timers.Stop(s.timer)
	s.at = at
	s.timer = c.repo.Timers.Add(at, 0, func() { c.sweepIfDue(q) })
}

// maySweep reports whether this process looks for the messages of a class now. It waits for Restore, whose objects the
// methods may rely on.
func (c *Courier) maySweep(q *classQueue) bool {
	return c.works() && c.dispatches(q) && !c.repo.Restores()
}

// sweepIfDue starts a sweep if one is needed.
func (c *Courier) sweepIfDue(q *classQueue) {
	s := &q.sweep
	began := c.repo.Now()
	regular, timed := s.next <= began, s.at != 0 && s.at <= began
	if s.running || (!regular && !timed) || !c.maySweep(q) {
		return
	}

	c.repo.Timers.Stop(s.timer)
	s.running, s.at = true, 0
	if regular {
		s.next = began + int64(sweepEvery-sweepGap)
	}
	from := s.last
	if regular && !s.hasBacklog && s.restsUntil <= began {
		from = q.parking.end()
	}

	task := func(ctx context.Context) error { return c.readDue(ctx, q, from) }
	c.repo.Spawn(&aicore.Handler{What: "find messages", Task: task, Durable: true, After: func(err error) {
		s.running = false
		if err != nil {
			s.next = 0
			c.reportTrouble("find the messages of "+q.class, err)
			return
		}

		if at := s.at; at != 0 {
			s.at = 0
			c.sweepAt(q, max(at, c.repo.Now()+1, began+int64(sweepGap)))
		}
	}})
}

// readDue has the targets of the due messages visited, from some place on, and plans a sweep for the next message.
func (c *Courier) readDue(ctx context.Context, q *classQueue, from *messagerow.Row) error {
	s := &q.sweep
	for c.works() && c.dispatches(q) {
		asked := c.now()
		soon := messagerow.Until(asked.Add(sweepEvery + claimEvery))
		page, err := c.selectMessages(ctx, from, sweepPage, messagerow.Of(q.class), soon)
		if err != nil {
			return err
		}

		switch {
		case len(page) > 0 && page[0].Parked:
			q.parking.inUse = true
			from = q.parking.end()
			c.checkParkedIfDue(q)
		case len(page) == sweepPage && !page[sweepPage-1].Next.After(c.now()):
			c.startBacklog(q, from)
			if from == s.last || s.last == nil { // otherwise it had gone back, and returns to its place
				s.last = before(asked.Truncate(time.Microsecond).Add(time.Microsecond))
			}
			from = s.last
		default:
			s.last = from
			c.visitDue(q, page)
			return nil
		}
	}
	return nil
}

// visitDue takes in the last page of a sweep.
func (c *Courier) visitDue(q *classQueue, page []messagerow.Row) {
	for i := range page {
		if at := page[i].Next.UnixNano(); at > c.repo.Now() {
			c.sweepAt(q, at)
			return
		}
		q.sweep.last = &page[i]
		c.enqueue(q, page[i].Target, errand{lane: fresh, forward: true})
	}
}

// startBacklog has the messages read that a sweep skips. If that is under way, it gets there by itself.
func (c *Courier) startBacklog(q *classQueue, from *messagerow.Row) {
	s := &q.sweep
	s.skipped = true
	if s.hasBacklog {
		return
	}

	s.hasBacklog = true
	began := c.repo.Now()
	task := func(ctx context.Context) error {
		return c.readBacklog(ctx, q, cmp.Or(from, before(messagerow.Earliest)))
	}
	c.repo.Spawn(&aicore.Handler{What: "find messages", Task: task, Durable: true, After: func(err error) {
		s.hasBacklog = false
		if err != nil {
			s.next, s.restsUntil = 0, 0
			c.reportTrouble("find the messages of "+q.class, err)
		} else if !s.skipped { // a backlog that nobody takes must not keep the process busy
			s.restsUntil = c.repo.Now() + min(c.repo.Now()-began, int64(longestRest))
		}
	}})
}

// readBacklog has the targets of all due messages behind some place visited. It reads no faster than they are.
func (c *Courier) readBacklog(ctx context.Context, q *classQueue, from *messagerow.Row) error {
	for more := true; more && c.works() && c.dispatches(q); {
		q.sweep.skipped = false
		page, err := c.selectMessages(ctx, from, sweepPage, messagerow.Of(q.class), messagerow.Until(c.now()))
		if err != nil {
			return err
		}
		if err := c.visitAll(ctx, q, page); err != nil {
			return err
		}

		if len(page) > 0 {
			from = &page[len(page)-1]
		}
		more = len(page) == sweepPage || q.sweep.skipped
	}
	return nil
}

// findFormerNames starts the sweeps for the messages whose class has another name by now. It takes one query for each
// name that stored messages have.
func (c *Courier) findFormerNames(ctx context.Context) error {
	for class := ""; ; {
		// A space comes before any character of a name, so this page begins with the next name.
		next := wire.DBOrder{Field: messagerow.FieldTargetClass, Value: messagerow.Text(class + " ")}
		found, err := askOfMessages[*wire.DBFound](ctx, c, &wire.DBSelect{Order: []wire.DBOrder{next}, Limit: 1})
		if err != nil || len(found.Objects) == 0 {
			return err
		}

		class = messagerow.Read(&found.Objects[0]).TargetClass
		c.sweepIfDue(c.queue(class))
	}
}
