package placement

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// pair is what the owner of a shard and its standby know of each other. Their orders carry the shard's epoch and version, and the owner
// raises the version for each standby, so a late order is recognized.
type pair struct {
	peer   do.ID
	stage  stage
	parted error // why this pair ends. The standby will never claim the shard
	lag
}

// stage is how far a pair has come.
type stage uint8

const (
	alone      stage = iota
	invited          // the standby prepares
	filling          // it gets the objects
	protected        // it is complete. From here on it may claim the shard, until it resigns or the owner wins the row
	dismissed        // it was told to resign
	contesting       // the other daemon is gone or does not resign, and the row decides who goes on
	yielded          // the owner has stopped, and has told the standby to take over
)

var (
	errGone     = errors.New("the other daemon is gone")
	errNoTaker  = errors.New("this daemon takes no shards: it is about to end, or lacks the role state")
	errReplaced = errors.New("another daemon is to be the standby")
)

// tell sends an order to the other daemon of the pair.
func (c *Core) tell(s *shard, kind wire.OrderKind, err error) {
	c.send(s.peer, &wire.Order{Kind: kind, Shard: uint32(s.number), Epoch: s.epoch, Version: s.version, Error: text(err)})
}

// unfit returns why the standby cannot stay, or nil.
func (c *Core) unfit(s *shard) error {
	switch d := c.view.find(s.peer); {
	case s.parted != nil:
		return s.parted
	case d == nil:
		return errGone
	case s.slow != nil:
		return s.slow
	case !d.Takes.Shards:
		return errEnds
	case s.stage == dismissed || !s.target.IsZero() && s.target != s.peer:
		return errReplaced
	}
	return nil
}

// protect does the owner's part: it finds a standby, replaces it, and hands the shard over to it.
func (c *Core) protect(s *shard) {
	if d := c.view.find(s.target); !s.target.IsZero() && s.stage != yielded && (d == nil || !d.Takes.Shards) {
		c.stays(s, errNoTaker)
	}
	if s.stage != yielded && c.banned(s, s.target) {
		c.stays(s, c.bans[s.target].why)
	}
	switch unfit, gone := c.unfit(s), c.view.find(s.peer) == nil; {
	case s.busy:
		if unfit != nil && s.cancels {
			s.cancels = false
			c.emit(Cancel{s.number})
		}
	case s.stage == alone:
		c.invite(s)
	case s.stage == contesting && s.parted == nil:
	case s.parted != nil || unfit != nil && s.stage < protected:
		c.tell(s, wire.OrderDismiss, nil)
		s.parted = unfit
		c.work(s, Work{Op: Unprotect, Peer: s.peer})
	case s.stage == yielded:
		if gone { // it may have served the shard, so this copy is out of date
			c.release(s, errGone)
		}
	case gone, s.stage == dismissed && s.behind >= lagTime:
		c.contest(s)
	case s.stage != protected:
	case unfit != nil:
		s.stage = dismissed
		c.tell(s, wire.OrderDismiss, nil)
	case s.target == s.peer || c.end.begun && c.now >= s.retryAt:
		c.work(s, Work{Op: Yield, Row: s.row()})
	}
}

// candidates returns the other daemons that take shards, the one with the fewest copies first. Shards begin at different ones among equals,
// since their owners choose at the same time.
func (c *Core) candidates(s *shard) []Daemon {
	all := slices.DeleteFunc(c.view.takers(), func(d Daemon) bool { return d.ID == c.cfg.Self || c.banned(s, d.ID) })
	if len(all) > 0 {
		all = slices.Concat(all[s.number%len(all):], all[:s.number%len(all)])
	}
	slices.SortStableFunc(all, func(a, b Daemon) int { return len(a.Shards) + len(a.Standbys) - len(b.Shards) - len(b.Standbys) })
	return all
}

func (c *Core) invite(s *shard) {
	switch all := c.candidates(s); {
	case !s.target.IsZero():
		s.peer = s.target
	case len(all) == 0 || c.now < s.retryAt:
		return
	default:
		s.peer = all[s.failures%len(all)].ID
	}
	s.stage, s.version = invited, s.version+1
	c.tell(s, wire.OrderFollow, nil)
}

// heard handles an order of the standby.
func (c *Core) heard(s *shard, o *wire.Order) {
	switch {
	case o.Kind == wire.OrderResigned:
		s.parted = fmt.Errorf("daemon %s cannot be the standby: %s", s.peer, o.Error)
		if s.stage == dismissed {
			s.parted = errReplaced
		}
	case s.busy:
	case o.Kind == wire.OrderFollowing && s.stage == invited:
		s.stage = filling
		c.work(s, Work{Op: Protect, Peer: s.peer, Row: s.row()})
	case o.Kind == wire.OrderPromoted && s.stage == yielded:
		c.release(s, nil)
	}
}

// worked goes on after a step of the owner.
func (c *Core) worked(s *shard, d Done) {
	switch unfit := c.unfit(s); {
	case d.Op == Unprotect:
		c.part(s)
	case unfit != nil && d.Op == Protect:
		s.parted = unfit
	case d.Op == Protect && d.Err != nil:
		s.parted = d.Err
	case d.Op == Protect:
		if s.stage, s.failed, s.ownAt = protected, nil, c.now; !c.end.begun { // else it has yet to take over
			s.failures = 0
		}
		c.tell(s, wire.OrderComplete, nil)
	case d.Err != nil:
		s.retryAt = c.now + retryAfter
		c.stays(s, d.Err)
	case c.view.find(s.peer) != nil && s.parted == nil: // else the next Unprotect lets the State go on
		s.stage = yielded
		c.tell(s, wire.OrderPromote, nil)
	}
}

// part ends a pair at the owner. A standby that has failed is not tried again at once.
func (c *Core) part(s *shard) {
	why := s.parted
	if why == errGone {
		c.end.extend(c.now)
	}
	slow := s.slow != nil
	if slow {
		why = s.slow
	}
	if s.target == s.peer {
		c.stays(s, why)
	}
	if s.pair, s.ownAt = (pair{}), c.now; slow || why == errGone || why == errEnds || why == errReplaced {
		return
	}
	if s.failures, s.failed, s.retryAt = s.failures+1, why, c.now+retryAfter; s.failures >= giveTries {
		s.retryAt = c.now + moveAgain
		c.emit(Trouble{fmt.Sprintf("shard %d has no standby", s.number), why})
	}
}

// stays ends a move that has failed.
func (c *Core) stays(s *shard, why error) {
	s.target = do.ID{}
	c.answer(&s.order, why)
}

// release ends the ownership of a daemon that has yielded.
func (c *Core) release(s *shard, err error) {
	c.work(s, Work{Op: Release, Peer: s.peer})
	s.phase, s.pair, s.target = absent, pair{}, do.ID{}
	c.end.extend(c.now)
	if err != nil {
		c.emit(Trouble{fmt.Sprintf("shard %d may be lost: it was handed over, and that was not confirmed", s.number), err})
		c.answer(&s.order, err)
	}
}

// contest asks the database who goes on. Owner and standby both ask for the next version, and the first one gets it.
func (c *Core) contest(s *shard) {
	s.stage, s.version, s.ownAt = contesting, s.version+1, c.now
}

// Protection is the state of a shard that a daemon owns.
type Protection struct {
	Shard   int
	Standby do.ID  // complete; zero: none is
	Why     string // there is none
}

// Protections describes the shards that this daemon owns.
func (c *Core) Protections() (all []Protection) {
	for i := range c.shards {
		s := &c.shards[i]
		p := Protection{Shard: s.number}
		switch {
		case s.phase != running:
			continue
		case s.slow != nil && s.stage != yielded:
			p.Why = "its standby is too slow, and the shard waits until that has resigned or the database confirms its owner"
		case s.stage == contesting:
			p.Why = "its standby is gone, and the shard waits until the database confirms its owner"
		case s.parted == nil && (s.stage == protected || s.stage == yielded):
			p.Standby = s.peer
		case len(c.candidates(s)) == 0:
			p.Why = "no other daemon takes shards: start one with the role state"
			if d := c.view.first(func(d Daemon) bool { return c.banned(s, d.ID) }); d != nil {
				p.Why = c.bans[d.ID].why.Error()
			}
		case s.failed != nil:
			p.Why = s.failed.Error()
		default:
			p.Why = "a new standby is being filled"
		}
		all = append(all, p)
	}
	return all
}

// attempts are the owner's last attempts to get a standby.
type attempts struct {
	failures int   // in a row
	failed   error // the last one
	retryAt  time.Duration
}
