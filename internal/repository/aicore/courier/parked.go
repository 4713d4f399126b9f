package courier

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/wire"
)

const (
	// surveyPage is how many parked messages are read at once in the search for those of a root.
	surveyPage = 512
	// patrolPage is how many of them get a visit in each sweepEvery, although their root is still missing. An operator
	// may have moved or deleted their targets.
	patrolPage = 16
)

// parking is what a dispatcher knows about the messages of a class that wait for a root. Sweeps leave them out.
type parking struct {
	inUse   bool // there may be such messages
	running bool
	next    int64 // when they are checked again

	surveyed bool            // all were read, to find roots
	roots    []do.ID         // for which they wait
	patrol   *messagerow.Row // behind which the next patrol goes on
}

// end returns where a sweep begins. As long as nothing seems to be parked, the sweep finds out if that has changed.
func (p *parking) end() *messagerow.Row {
	if p.inUse {
		return before(messagerow.Earliest)
	}
	return nil
}

// await notes a root that is missing.
func (p *parking) await(root do.ID) {
	p.inUse = true
	if !slices.Contains(p.roots, root) {
		p.roots = append(p.roots, root)
	}
}

// park sets a page of the target's due messages aside, until a root exists.
func (v *visit) park(ctx context.Context, root do.ID) error {
	page, full, err := v.readPage(ctx, before(messagerow.Earliest))
	if err != nil {
		return err
	}

	for i := range page {
		if err := v.c.write(ctx, page[i].Park(root)); err != nil && !isRace(err) {
			return err
		}
		v.c.queue(page[i].TargetClass).parking.await(root)
	}
	v.again = v.again || full
	return nil
}

// unpark gives the parked messages of a page their times back. Otherwise they would all come before any message that
// their methods send, whatever its time.
func (v *visit) unpark(ctx context.Context, page []messagerow.Row) error {
	for i := 0; i < len(page) && page[i].Parked; i++ {
		if err := v.c.write(ctx, page[i].Retry()); err != nil && !isRace(err) {
			return err
		}
	}
	v.again = true
	return nil
}

// checkParkedIfDue starts checkParked if it is time for that.
func (c *Courier) checkParkedIfDue(q *classQueue) {
	p := &q.parking
	if !c.dispatches(q) { // another process parks messages meanwhile
		p.surveyed = false
	}
	if !p.inUse || p.running || p.next > c.repo.Now() || !c.maySweep(q) {
		return
	}

	p.running = true
	p.next = c.repo.Now() + int64(sweepEvery-sweepGap)
	task := func(ctx context.Context) error { return c.checkParked(ctx, q) }
	c.repo.Spawn(&aicore.Handler{What: "find messages", Task: task, Durable: true, After: func(err error) {
		p.running = false
		if err != nil {
			p.surveyed = false
			c.reportTrouble("find the parked messages of "+q.class, err)
		}
	}})
}

// checkParked has the messages delivered whose root exists again. Until one does, its cost does not depend on how many
// there are.
func (c *Courier) checkParked(ctx context.Context, q *classQueue) error {
	p := &q.parking
	for _, root := range p.roots {
		exists, err := c.exists(ctx, root)
		if err != nil {
			return err
		}
		p.surveyed = p.surveyed && !exists
	}

	if !p.surveyed {
		return c.survey(ctx, q)
	}
	return c.patrol(ctx, q)
}

// exists reports whether an object is in memory.
func (c *Courier) exists(ctx context.Context, id do.ID) (bool, error) {
	_, err := c.repo.AIOf(ctx, id)
	if errors.Is(err, wire.CodeNoObject) {
		return false, nil
	}
	return err == nil, err
}

// survey reads all parked messages of a class. It has those visited whose root exists, and notes the other roots.
func (c *Courier) survey(ctx context.Context, q *classQueue) error {
	p := &q.parking
	p.surveyed, p.roots = true, nil
	exists := make(map[do.ID]bool)

	for from := (*messagerow.Row)(nil); ; {
		page, err := c.selectMessages(ctx, from, surveyPage, messagerow.Of(q.class), messagerow.IsParked())
		if err != nil {
			return err
		}

		var open []messagerow.Row
		for _, m := range page {
			root := m.Root()
			if _, asked := exists[root]; !asked {
				if exists[root], err = c.exists(ctx, root); err != nil {
					return err
				}
			}
			if exists[root] {
				open = append(open, m)
			} else {
				p.await(root)
			}
		}

		if err := c.visitAll(ctx, q, open); err != nil || len(page) < surveyPage {
			return err
		}
		from = &page[surveyPage-1]
	}
}

// patrol has the next few parked messages visited.
func (c *Courier) patrol(ctx context.Context, q *classQueue) error {
	p := &q.parking
	page, err := c.selectMessages(ctx, p.patrol, patrolPage, messagerow.Of(q.class), messagerow.IsParked())
	if err != nil {
		return err
	}

	p.inUse = len(page) > 0 || p.patrol != nil
	p.patrol = nil
	if len(page) == patrolPage {
		p.patrol = &page[patrolPage-1]
	}

	for i := range page {
		p.surveyed = p.surveyed && slices.Contains(p.roots, page[i].Root())
	}
	return c.visitAll(ctx, q, page)
}
