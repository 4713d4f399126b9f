package placement

import (
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// handover is the state of a shard on its way to or from another daemon. It needs no database: the taker inherits the epoch.
type handover struct {
	peer   do.ID
	parts  uint32        // that the giver has sent
	enough bool          // the next one is the last
	last   *wire.Replica // that part, once the giver's State has stopped
	failed error         // why the shard stays
}

// give begins a handover. It first makes sure that all nodes answer, since the shard stands still while Depart waits for one.
func (c *Core) give(s *shard, to do.ID) {
	s.phase, s.handover = giving, handover{peer: to}
	c.work(s, Work{Op: Sync})
}

// gave goes on after a step of the giver.
func (c *Core) gave(s *shard, d Done) {
	switch {
	case d.Op == Release, d.Op == Restart && d.Err != nil:
		c.given(s, absent)
	case d.Op == Resume, d.Op == Restart:
		c.given(s, running)
	case d.Op == Sync && s.last != nil: // it is too late to wait for a node that does not answer
		c.work(s, Work{Op: Entrust, Peer: s.peer})
	case d.Err != nil:
		c.keep(s, d.Err)
	case d.Op == Sync:
		c.work(s, Work{Op: Copy, Peer: s.peer})
	case d.Op == Copy:
		s.parts, s.enough = s.parts+1, d.Enough
		c.send(s.peer, d.Part)
	case d.Op == Depart:
		c.work(s, Work{Op: Stop, Number: s.parts})
	case d.Op == Stop: // what the old State has said must not arrive behind what the next one says
		s.last = d.Part
		c.work(s, Work{Op: Sync})
	case d.Op == Entrust:
		c.send(s.peer, s.last)
	}
}

// taken handles the taker's answer to a part.
func (c *Core) taken(s *shard, from do.ID, refusal string) {
	switch {
	case s.phase != giving || s.peer != from || s.busy:
	case refusal != "":
		c.keep(s, fmt.Errorf("daemon %s could not host it: %s", from, refusal))
	case s.last != nil:
		c.work(s, Work{Op: Release, Peer: s.peer})
	case s.enough:
		c.work(s, Work{Op: Depart})
	default:
		c.work(s, Work{Op: Copy, Number: s.parts})
	}
}

// keep ends a handover that has failed. The shard keeps its epoch, so this deposes nobody.
func (c *Core) keep(s *shard, why error) {
	s.failed = why
	c.send(s.peer, &wire.Order{Kind: wire.OrderAbort, Shard: uint32(s.number)})
	if s.last == nil {
		c.work(s, Work{Op: Resume})
	} else {
		c.work(s, Work{Op: Restart})
	}
}

// given ends the giver's part.
func (c *Core) given(s *shard, next phase) {
	err := s.failed
	if s.phase, s.handover = next, (handover{}); next == absent {
		s.epoch = 0
	}
	if err != nil && s.order.id.IsZero() {
		c.emit(Trouble{fmt.Sprintf("shard %d has not moved", s.number), err})
	}
	c.end.tried(c.now, next == absent)
	c.answer(&s.order, err)
}

var errGone = errors.New("the other daemon is gone")

// watch ends a handover that waits for a daemon that is gone.
func (c *Core) watch(s *shard) {
	switch {
	case s.busy || s.phase != giving && s.phase != taking || c.view.find(s.peer) != nil:
	case s.phase == giving:
		c.keep(s, errGone)
	default:
		c.drop(s)
	}
}

// take takes in a part of a shard.
func (c *Core) take(s *shard, from do.ID, part *wire.Replica) {
	begins, goesOn := s.phase == absent && part.Before == 0, s.phase == taking && s.peer == from
	switch {
	case c.end.begun:
		c.reply(s, from, errEnds)
	case c.view.find(from) == nil: // the leader may have given the shard to another daemon
	case s.busy || !begins && !goesOn:
		c.reply(s, from, errBusy)
	default:
		s.phase, s.handover = taking, handover{peer: from}
		c.work(s, Work{Op: Take, Part: part})
	}
}

// tookPart goes on after a step of the taker. The giver may leave the cluster as soon as the last part is confirmed, so all nodes have to
// know the new host by then: else the leader would take the shard for vacant.
func (c *Core) tookPart(s *shard, d Done) {
	switch {
	case d.Op == Sync:
		s.phase = running
		c.reply(s, s.peer, nil)
	case d.Err != nil || d.Part.More:
		c.reply(s, s.peer, d.Err)
	default:
		s.epoch, s.ownAt, s.ownedTo = d.Part.Epoch, c.now, 0
		c.work(s, Work{Op: Sync})
	}
}

func (c *Core) reply(s *shard, giver do.ID, err error) {
	c.send(giver, &wire.Order{Kind: wire.OrderTaken, Shard: uint32(s.number), Error: text(err)})
}

func (c *Core) drop(s *shard) {
	s.phase = absent
	c.work(s, Work{Op: Drop})
}
