package courier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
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
)

// sweep is the dispatcher's search for the messages of one class.
type sweep struct {
	running bool
	whole   int64           // when the next sweep begins with the oldest message
	last    *messagerow.Row // behind which any other sweep goes on; nil: it begins there, too
	at      int64           // when a message is due that needs a sweep; 0: none is known
	timer   *repository.Timer
	drained repository.Waitlist // woken when the backlog of visits is empty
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

// sweepIfDue starts a sweep if one is needed. It waits for Restore, whose objects the methods may rely on.
func (c *Courier) sweepIfDue(q *classQueue) {
	s := &q.sweep
	began := c.repo.Now()
	whole, timed := s.whole <= began, s.at != 0 && s.at <= began
	if s.running || (!whole && !timed) || !c.works() || !c.dispatches(q) || c.host.Restores() {
		return
	}

	c.repo.Timers.Stop(s.timer)
	s.running, s.at = true, 0
	if whole {
		s.last = nil
	}
	task := func(ctx context.Context) error { return c.readDue(ctx, q) }
	c.repo.Spawn(&repository.Handler{What: "find messages", Task: task, After: func(err error) {
		s.running = false
		if whole && err == nil { // a backlog that nobody takes must not keep the process busy
			s.whole = max(began+int64(sweepEvery-sweepGap), 2*c.repo.Now()-began)
		}
		if err != nil {
			s.whole = 0
			c.reportTrouble("find the messages of "+q.class, err)
			return
		}

		if at := s.at; at != 0 {
			s.at = 0
			c.sweepAt(q, max(at, c.repo.Now()+1, began+int64(sweepGap)))
		}
	}})
}

// readDue has the targets of the messages visited that are due. It reads no faster than they are.
func (c *Courier) readDue(ctx context.Context, q *classQueue) error {
	s := &q.sweep
	for c.works() && c.dispatches(q) {
		soon := messagerow.Until(time.Unix(0, c.repo.Now()).Add(sweepEvery + claimEvery))
		page, err := c.selectMessages(ctx, s.last, sweepPage, messagerow.Of(q.class), soon)
		if err != nil {
			return err
		}

		for i := range page {
			if at := page[i].Next.UnixNano(); at > c.repo.Now() {
				c.sweepAt(q, at)
				return nil
			}
			s.last = &page[i]
			c.enqueue(q, page[i].Target, true)
		}
		if len(page) < sweepPage {
			return nil
		}

		if err := c.await(ctx, &s.drained, func() bool { return len(q.backlog) == 0 }); err != nil {
			return err
		}
	}
	return nil
}

// await waits without a deadline until done returns true.
func (c *Courier) await(ctx context.Context, list *repository.Waitlist, done func() bool) error {
	for {
		err := list.Until(c.repo, ctx, "deliver messages", done)
		if !errors.Is(err, repository.ErrUnanswered) {
			return err
		}
	}
}

// selectMessages reads a page of messages in the order of their next attempts. last is nil for the first page.
func (c *Courier) selectMessages(
	ctx context.Context, last *messagerow.Row, limit int, where ...wire.DBCondition,
) ([]messagerow.Row, error) {
	q := &wire.DBSelect{Where: where, Order: []wire.DBOrder{{Field: messagerow.FieldNext}}, Limit: uint32(limit)}
	if last != nil {
		q.Order[0].Value, q.After = messagerow.Time(last.Next), last.ID
	}
	found, err := askOfMessages[*wire.DBFound](ctx, c, q)
	if err != nil {
		return nil, err
	}

	page := make([]messagerow.Row, len(found.Objects))
	for i := range found.Objects {
		page[i] = messagerow.Read(&found.Objects[i])
	}
	return page, nil
}

// askOfMessages sends a query about the class of messages.
func askOfMessages[T wire.Body](ctx context.Context, c *Courier, q *wire.DBSelect) (answer T, err error) {
	class := c.rowClass()
	if class == nil {
		return answer, repository.ErrSchema
	}
	return askFor[T](ctx, c, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
		q.Context, q.Class = context, class.Number()
		return q
	})
}

// load reads a row.
func (c *Courier) load(ctx context.Context, id do.ID) (*wire.DBObject, error) {
	return askFor[*wire.DBObject](ctx, c, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
		return &wire.DBGet{Context: context, DO: id}
	})
}

// ask sends a request of the courier, and waits until it is carried out.
func (c *Courier) ask(ctx context.Context, to do.Channel, body func(uint32) wire.Body) error {
	_, err := c.host.Request(ctx, "deliver messages", to, body)
	return err
}

// askFor sends a request of the courier, and waits for an answer of the type T.
func askFor[T wire.Body](
	ctx context.Context, c *Courier, to do.Channel, body func(uint32) wire.Body,
) (answer T, err error) {
	b, err := c.host.Request(ctx, "deliver messages", to, body)
	if err != nil {
		return answer, err
	}
	answer, ok := b.(T)
	if !ok {
		return answer, fmt.Errorf("repository: deliver messages: unexpected %s", b.Type())
	}
	return answer, nil
}
