package courier

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

// await waits without a deadline until done returns true.
func (c *Courier) await(ctx context.Context, list *loop.Waitlist, done func() bool) error {
	for {
		err := list.Until(&c.repo.Scheduler, ctx, "deliver messages", done)
		if !errors.Is(err, loop.ErrUnanswered) {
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
		q.Order[0].Value, q.After = last.NextValue(), last.ID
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

// before returns a place for selectMessages that is just before the messages of a time.
func before(t time.Time) *messagerow.Row { return &messagerow.Row{Next: t} }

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

// write changes the row of a message.
func (c *Courier) write(ctx context.Context, set *wire.DBSet) error {
	return c.ask(ctx, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
		set.Context = context
		return set
	})
}

// ask sends a request of the courier, and waits until it is carried out.
func (c *Courier) ask(ctx context.Context, to do.Channel, body func(uint32) wire.Body) error {
	_, err := c.repo.Request(ctx, "deliver messages", to, body)
	return err
}

// askFor sends a request of the courier, and waits for an answer of the type T.
func askFor[T wire.Body](
	ctx context.Context, c *Courier, to do.Channel, body func(uint32) wire.Body,
) (answer T, err error) {
	b, err := c.repo.Request(ctx, "deliver messages", to, body)
	if err != nil {
		return answer, err
	}
	answer, ok := b.(T)
	if !ok {
		return answer, fmt.Errorf("repository: deliver messages: unexpected %s", b.Type())
	}
	return answer, nil
}
