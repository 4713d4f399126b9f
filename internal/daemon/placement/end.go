package placement

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// ending is the orderly end of a daemon.
type ending struct {
	begun, over bool
	began       time.Duration
	each        time.Duration // Config.EndTime
	until       time.Duration // when its time is over
	resigned    time.Duration // when it stopped the database role; 0: it has not
}

const (
	// giveTries is how many standbys fail before a shard is saved instead, if the database is there.
	giveTries = 3
	// stepTime is how long one step may take that is under way when the time is over, and fillTime the same for filling a standby.
	stepTime = 10 * time.Second
	fillTime = time.Minute
	// saveTime is how long before the end of its time a daemon stops waiting for the answer of a standby, if the database is there.
	saveTime = 2 * time.Second
	// togetherTime is how far apart daemons may hear that all of them are to end.
	togetherTime = 2 * time.Second
	// successorTime is how long a daemon waits to see another one take the database role.
	successorTime = time.Second
)

// ErrUnsaved is wrapped by the Exit of a daemon whose time is over.
var ErrUnsaved = errors.New("no other daemon has taken them, and the database has not saved them")

var errLate = errors.New("the other daemon has not answered in time")

func (e *ending) begin(now, each time.Duration) {
	if !e.begun {
		*e = ending{begun: true, began: now, each: each, until: now + each}
	}
}

// extend gives a daemon that ends its whole time again, after a shard has come or gone, or a dead standby has held it up.
func (e *ending) extend(now time.Duration) { e.until = now + e.each }

func (c *Core) exit(err error) {
	c.end.over = true
	c.emit(Exit{err})
}

// left returns the shards that may be lost with this daemon.
func (c *Core) left() (left []int) {
	for _, s := range c.shards {
		if s.phase != absent && s.phase != saved && (s.phase != following || s.stage >= protected) {
			left = append(left, s.number)
		}
	}
	return left
}

// leave waits until the shards of an ending daemon have gone to their standbys. If nobody takes them it saves them.
func (c *Core) leave() {
	e := &c.end
	if !e.begun || e.over {
		return
	}
	left := c.left()
	if len(left) == 0 {
		c.leaveLast()
		return
	}
	if c.now >= e.until {
		if !slices.ContainsFunc(c.shards, c.progresses) {
			c.exit(fmt.Errorf("the objects of shards %v are lost: %w", left, ErrUnsaved))
		}
		return
	}
	for _, n := range left {
		s := &c.shards[n]
		switch saves := len(c.candidates(s)) == 0 && c.view.Complete || s.failures >= giveTries; {
		case s.phase == saving && !s.busy && c.now-s.since >= retryAfter:
			c.work(s, Work{Op: Save, Row: s.row()})
		case s.phase == running && s.stage == invited && c.now >= e.until-saveTime && c.now < s.ownedTo+ownEvery:
			s.parted, s.failures = errLate, giveTries
		case s.phase != running || s.stage != alone:
		case saves && c.now < s.ownedTo: // a State that has stopped cannot be handed over, so it runs until the database answers
			s.phase = saving
			c.work(s, Work{Op: Save, Row: s.row()})
		case saves && !s.owning && c.now-s.since >= retryAfter:
			s.since, s.ownAt = c.now, c.now
			c.own(s)
		}
	}
}

// progresses reports whether a step is under way that is worth waiting for when the time is over.
func (c *Core) progresses(s shard) bool {
	switch {
	case s.phase == saving: // a large snapshot takes long, and the work fails by itself if it stalls
		return s.busy
	case s.phase == running && s.stage == filling:
		return s.busy && c.now-s.since < fillTime
	}
	return (s.busy || s.stage == yielded) && c.now-s.since < stepTime
}

// save handles the result of Save.
func (c *Core) save(s *shard, d Done) {
	switch {
	case d.Err == nil:
		s.phase = saved
	case d.Deposed:
		c.exit(fmt.Errorf("another daemon has shard %d now: %w", s.number, d.Err))
	default:
		c.emit(Trouble{fmt.Sprintf("shard %d is not saved yet", s.number), d.Err})
	}
}

// leaveLast ends a daemon that has no shards left. It stays while other daemons that end have some, if they need its database role, or
// would delete the children of the objects that it has saved.
func (c *Core) leaveLast() {
	e := &c.end
	other := func(is func(Daemon) bool) bool {
		return c.view.first(func(d Daemon) bool { return d.ID != c.cfg.Self && is(d) }) != nil
	}
	needed := c.database || slices.ContainsFunc(c.shards, func(s shard) bool { return s.phase == saved })
	successor := other(func(d Daemon) bool { return d.Takes.Database })
	switch {
	case c.now >= e.until:
		c.exit(nil)
	case c.databaseBusy, slices.ContainsFunc(c.shards, func(s shard) bool { return s.busy }):
	case needed && other(func(d Daemon) bool { return len(d.Shards) > 0 && !d.Takes.Shards }):
	case c.database && successor:
		e.resigned = c.now
		c.stopDatabase()
	case c.database && c.now < e.began+togetherTime && other(func(d Daemon) bool { return len(d.Shards) > 0 }):
	case e.resigned != 0 && c.now < e.resigned+successorTime && successor && !other(func(d Daemon) bool { return d.Database }):
	default:
		c.exit(nil)
	}
}
