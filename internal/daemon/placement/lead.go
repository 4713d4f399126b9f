package placement

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// leader is what a daemon remembers during one term.
type leader struct {
	term     uint64
	reads    bool          // a row
	awaits   do.ID         // the daemon that has an order; zero: none
	order    wire.Order    // that it has
	retryAt  time.Duration // of the database role and vacant shards
	turn     int           // counts vacancies that were tried, so that one does not hold up the others
	balanced []do.ID       // the daemons among which the shards were last spread evenly
	moveAt   time.Duration // the earliest next attempt at that
	moves    []*Move       // in their order
	moving   bool          // the order is for the first of them
}

const (
	// moveAgain is the pause after a shard has not moved: each attempt copies it.
	moveAgain = 2 * time.Second
	// moveWait is how long a Move waits for its turn.
	moveWait = 8 * time.Second
)

// ErrNoLeader ends a Move at a daemon that does not lead.
var ErrNoLeader = errors.New("the cluster has no leader right now: try again in a few seconds")

// lead gives the next order: for the database role, a vacant shard, the balance, or a Move.
func (c *Core) lead() {
	l, v := &c.leader, c.view
	if l.term != v.Term || v.Term == 0 {
		for len(l.moves) > 0 {
			c.moved(ErrNoLeader)
		}
		*l = leader{term: v.Term}
	}
	if !l.awaits.IsZero() && v.find(l.awaits) == nil {
		c.obeyed(asker{l.awaits, l.term}, errGone.Error())
	}
	for len(l.moves) > 0 && !l.moving && c.now >= l.moves[0].until {
		c.moved(errors.New("shards are still being rebalanced: try again when that is done"))
	}
	if l.term == 0 || !v.Complete || l.reads || !l.awaits.IsZero() || c.now < l.retryAt {
		return
	}
	takers, vacant := v.takers(), v.Vacant(len(c.shards))
	database := c.databaseTaker()
	switch {
	case database != nil && v.first(func(d Daemon) bool { return d.Database }) == nil:
		c.order(database.ID, wire.Order{Kind: wire.OrderDatabase})
	case len(takers) == 0:
	case len(vacant) > 0:
		l.reads = true
		c.emit(Work{Op: Read, Shard: vacant[l.turn%len(vacant)], Term: l.term})
	case !v.settled(len(c.shards)):
	case c.balance(takers) && len(l.moves) > 0:
		c.move(l.moves[0])
	}
}

func (c *Core) order(to do.ID, o wire.Order) {
	o.Term = c.leader.term
	c.leader.awaits, c.leader.order = to, o
	c.send(to, &o)
}

// obeyed handles the answer to an order.
func (c *Core) obeyed(from asker, refusal string) {
	l := &c.leader
	if from != (asker{l.awaits, l.term}) {
		return
	}
	l.awaits = do.ID{}
	var err error
	if refusal != "" {
		err = errors.New(refusal)
	}
	switch {
	case l.moving:
		c.moved(err)
	case err == nil:
	case l.order.Kind == wire.OrderGive:
		l.moveAt = c.now + moveAgain
		c.emit(Trouble{fmt.Sprintf("shard %d has not moved", l.order.Shard), err})
	case l.order.Kind == wire.OrderClaim:
		c.retry(fmt.Sprintf("shard %d has no host yet", l.order.Shard), err)
	default:
		c.retry("nobody has the database role", err)
	}
}

func (c *Core) retry(what string, err error) {
	c.leader.retryAt = c.now + retryAfter
	c.leader.turn++
	c.emit(Trouble{what, err})
}

// read has a vacant shard claimed, by compare-and-set on the row that was read. If that names a living daemon, only this one may claim it:
// it may be starting or saving the shard, which no view shows.
func (c *Core) read(d Done) {
	l, v := &c.leader, c.view
	if d.Term != l.term {
		return
	}
	l.reads = false
	takers, owner := v.takers(), v.find(d.Row.Owner)
	claim := wire.Order{Kind: wire.OrderClaim, Shard: uint32(d.Shard), Epoch: d.Row.Epoch, Version: d.Row.Version, Daemon: d.Row.Owner}
	switch {
	case d.Err != nil:
		c.retry(fmt.Sprintf("shard %d has no host yet", d.Shard), d.Err)
	case v.Term != l.term || !v.Complete || !slices.Contains(v.Vacant(len(c.shards)), d.Shard) || len(takers) == 0:
	case owner == nil:
		c.order(takers[0].ID, claim)
	case owner.Takes.Shards:
		c.order(owner.ID, claim)
	default: // it is about to leave
		l.retryAt, l.turn = c.now+retryAfter, l.turn+1
	}
}

// balance reports whether the daemons have got their shares. It only moves a shard after daemons have joined or ended, so what an
// operator has moved since stays.
func (c *Core) balance(takers []Daemon) bool {
	l := &c.leader
	var ids []do.ID
	for _, d := range takers {
		ids = append(ids, d.ID)
	}
	slices.SortFunc(ids, do.ID.Compare)
	least, most := takers[0], takers[len(takers)-1]
	switch {
	case slices.Equal(ids, l.balanced) || len(most.Shards)-len(least.Shards) < 2:
		l.balanced = ids
		return true
	case c.now >= l.moveAt:
		c.order(most.ID, wire.Order{Kind: wire.OrderGive, Shard: uint32(slices.Max(most.Shards)), Daemon: least.ID})
	}
	return false
}

func (c *Core) move(m *Move) {
	switch from, to := c.view.hostOf(m.Shard), c.view.find(m.To); {
	case from == nil:
		c.moved(errNotHere)
	case to == nil || !to.Takes.Shards:
		c.moved(errNoTaker)
	case from.ID == to.ID:
		c.moved(nil)
	default:
		c.leader.moving = true
		c.order(from.ID, wire.Order{Kind: wire.OrderGive, Shard: uint32(m.Shard), Daemon: m.To})
	}
}

// moved ends the first Move.
func (c *Core) moved(err error) {
	l := &c.leader
	c.emit(Moved{l.moves[0], err})
	l.moves, l.moving = l.moves[1:], false
}
