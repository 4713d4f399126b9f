package placement

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/backoff"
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

// MaxLag is how long a standby may take to acknowledge a record before it is behind.
const MaxLag = time.Second

const (
	// lagTime is how long a standby may be behind, and then how long it may take to resign. A connection outlives silence
	// by up to 3 s. So an owner that is cut off runs out of neither time, and does not bar the standby that is to replace it.
	lagTime = 4 * time.Second
	// leak is how many seconds a standby has to keep up to make good one second behind.
	leak = 10
	// stallTime is the time between two steps after which this daemon itself may be the slow one.
	stallTime = time.Second
	// A daemon that was too slow gets no copy for some time, which doubles if it happens again: each attempt holds up the shard.
	leastBan, mostBan = 30 * time.Second, 16 * time.Minute
)

// ErrSlow is wrapped by the Trouble of a standby that is replaced although its daemon lives.
var ErrSlow = errors.New("too slow as a standby")

// lag is what an owner has seen of the speed of its standby.
type lag struct {
	behind time.Duration // without a break
	late   time.Duration // the sum of such times that have ended, less what has leaked away
	slow   error         // it is being replaced for that
}

// ban is the time for which a daemon is not chosen as a standby.
type ban struct {
	until, length time.Duration
	why           error
}

// tooSlow measures a standby while its daemon is connected. Whether a silent daemon is dead is left to the registry. So a time behind
// joins the sum only when the standby catches up: until then it may be this daemon that is cut off, and about to be replaced.
func (c *Core) tooSlow(s *shard, passed time.Duration) bool {
	d := c.view.find(s.peer)
	switch copies := s.stage == filling || s.stage == protected; {
	case passed >= stallTime:
		s.behind, s.late = 0, 0
	case d == nil || !d.Connected || c.view.Cut || !copies && s.stage != dismissed:
		s.behind = 0
	case !copies || slices.Contains(c.view.Behind, s.number):
		s.behind += passed
		return s.behind >= lagTime
	default:
		s.behind, s.late = 0, max(s.late-passed/leak, 0)+s.behind
		return s.late >= lagTime
	}
	return false
}

// watch has a standby replaced that holds up its shard.
func (c *Core) watch(s *shard, passed time.Duration) {
	if !c.tooSlow(s, passed) || s.slow != nil {
		return
	}
	maps.DeleteFunc(c.bans, func(_ do.ID, b ban) bool { return c.now >= b.until+mostBan })
	b := c.bans[s.peer]
	if c.now >= b.until { // else another shard has found it out
		b.length = backoff.Doubling{First: leastBan, Max: mostBan}.Next(b.length)
		b.until, b.why = c.now+b.length, fmt.Errorf("daemon %s was %w, and is left out for %v: check its load and its network", s.peer, ErrSlow, b.length)
		c.bans[s.peer] = b
		c.end.extend(c.now)
	}
	s.lag = lag{slow: b.why}
	c.emit(Trouble{fmt.Sprintf("shard %d drops its standby", s.number), s.slow})
}

// banned reports whether a daemon was too slow lately. It is better than none for a daemon that ends, and cannot save the shard.
func (c *Core) banned(s *shard, id do.ID) bool {
	return c.now < c.bans[id].until && (!c.end.begun || c.now < s.ownedTo+ownEvery)
}
