package placement

import (
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

var errDismissed = errors.New("it was dismissed")

// accept handles the order to become a shard's standby.
func (c *Core) accept(s *shard, owner do.ID, o *wire.Order) {
	refusal := *o
	switch refusal.Kind = wire.OrderResigned; {
	case c.view.find(owner) == nil:
	case !c.cfg.State || c.end.begun:
		refusal.Error = errEnds.Error()
		c.send(owner, &refusal)
	case s.phase != absent || s.busy:
		refusal.Error = errBusy.Error()
		c.send(owner, &refusal)
	default:
		s.phase, s.pair, s.epoch, s.version = following, pair{peer: owner, stage: invited}, o.Epoch, o.Version
		c.work(s, Work{Op: Follow, Peer: owner, Row: s.row()})
	}
}

// told handles an order of the owner.
func (c *Core) told(s *shard, o *wire.Order) {
	switch {
	case o.Kind == wire.OrderComplete && s.stage == filling:
		s.stage = protected
	case o.Kind == wire.OrderPromote && s.stage == protected:
		s.stage = yielded
		c.work(s, Work{Op: Promote, Peer: s.peer, Row: s.row()})
	case o.Kind == wire.OrderDismiss && s.stage <= protected:
		s.parted = errDismissed
	}
}

// follow does the standby's part. A complete one stays until it is dismissed, also when its daemon ends: the owner may be dead.
func (c *Core) follow(s *shard) {
	switch gone := c.view.find(s.peer) == nil; {
	case s.busy:
	case s.parted != nil:
		c.resign(s, s.parted)
	case s.stage == protected && gone:
		c.contest(s)
	case s.stage >= protected:
	case gone:
		c.resign(s, errGone)
	case c.end.begun:
		c.resign(s, errEnds)
	}
}

// followed goes on after a step of the standby.
func (c *Core) followed(s *shard, d Done) {
	switch {
	case d.Err != nil:
		s.parted = d.Err
	case d.Op == Follow:
		s.stage = filling
		c.tell(s, wire.OrderFollowing, nil)
	default:
		if s.stage == yielded {
			c.tell(s, wire.OrderPromoted, nil)
			s.version++
		}
		c.run(s)
		s.ownAt, s.retryAt = c.now, c.now+retryAfter // the old owner first has to forget the shard
	}
}

// resign forgets the copy, and lets the owner go on without the database.
func (c *Core) resign(s *shard, why error) {
	c.tell(s, wire.OrderResigned, why)
	s.phase, s.pair = absent, pair{}
	c.work(s, Work{Op: Drop})
}
