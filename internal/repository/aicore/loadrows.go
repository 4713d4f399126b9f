package aicore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/sys/ordered"
	"github.com/otpd/otpd/wire"
)

const (
	// loadPage is how many rows one handler asks for at once.
	loadPage = 1000
	// maxLoading is the number of unanswered rows from which further handlers wait. A crowd that logs in would
	// otherwise fill the queue of the database role, which then refuses writes, too.
	maxLoading = 2000
)

// rowLoads lets the handlers that load many rows take turns.
type rowLoads struct {
	loading int            // rows that were asked for
	line    []*loop.Waiter // of handlers that wait for their turn, oldest first
}

// LoadRows returns the rows of those ids that have one, in the order of the ids. It is a save point, and a query.
func (s *State) LoadRows(ctx context.Context, what string, ids []do.ID) ([]*wire.DBObject, error) {
	if s.failure != nil {
		return nil, s.failure
	}
	if err := s.Scheduler.SavePoint(what); err != nil {
		return nil, err
	}

	for _, id := range ids {
		if err := s.AwaitRowWrites(ctx, what, Reading{ID: id}); err != nil {
			return nil, err
		}
	}
	if err := s.awaitStored(ctx, what, do.ID{}, true); err != nil {
		return nil, err
	}

	var rows []*wire.DBObject
	for page := range slices.Chunk(ids, loadPage) {
		limit := s.Scheduler.Deadline(ctx)
		found, err := s.loadPage(ctx, what, page)
		for s.awaitsDatabaseRole(ctx, err, limit) {
			found, err = s.loadPage(ctx, what, page)
		}
		if err != nil {
			return nil, err
		}
		rows = append(rows, found...)
	}
	return rows, nil
}

// loadPage sends a request for each row before it waits. The database role reads them in batches.
func (s *State) loadPage(ctx context.Context, what string, ids []do.ID) ([]*wire.DBObject, error) {
	done, err := s.rowLoads.awaitTurn(ctx, &s.Scheduler, what, len(ids))
	if err != nil {
		return nil, err
	}
	defer done()

	to := slices.Repeat([]do.Channel{do.Control(do.RoleDatabase)}, len(ids))
	answers, err := s.SendQueries(ctx, what, to, func(i int, c uint32) {
		s.send(to[i], &wire.DBGet{Context: c, DO: ids[i]})
	})
	if err != nil {
		return nil, err
	}

	var rows []*wire.DBObject
	for i, answer := range answers {
		row, isRow := answer.Body.(*wire.DBObject)
		switch {
		case errors.Is(answer.Err, wire.CodeNoObject):
		case answer.Err != nil:
			return nil, fmt.Errorf("repository: load %s: %w", ids[i], answer.Err)
		case !isRow:
			return nil, fmt.Errorf("repository: load %s: unexpected %T", ids[i], answer.Body)
		default:
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// awaitTurn waits until the running handler may ask for some rows. It calls done when they are answered.
func (l *rowLoads) awaitTurn(ctx context.Context, d *loop.Scheduler, what string, rows int) (done func(), err error) {
	wakeNext := func() {
		if len(l.line) > 0 && l.loading < maxLoading {
			d.Wake(l.line[0], nil, nil)
		}
	}
	defer wakeNext()

	if len(l.line) > 0 || l.loading >= maxLoading {
		w := &loop.Waiter{What: what, Context: ctx}
		l.line = append(l.line, w)
		_, err := d.Await(w, d.Deadline(ctx))
		l.line = ordered.Without(l.line, w)
		if err != nil {
			return nil, err
		}
	}

	l.loading += rows
	return func() {
		l.loading -= rows
		wakeNext()
	}, nil
}
