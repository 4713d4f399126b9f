package placement

import (
	"maps"
	"math/bits"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
)

// The database role and the lead need the database. A daemon that has lost it gives them up, but only if another daemon is certain to do
// better. The two limits are far apart, so a database that is away or slow for all daemons moves nothing.
const (
	// DoubtTime is how long the database may leave a daemon without any answer before that tells the others: see Daemon.Doubts.
	DoubtTime = time.Second
	// LostTime is the same for counting as lost.
	LostTime = 4 * time.Second
	// steadyTime is how long a successor must have had no doubt. After an outage it gives the role time to find the database again: only
	// that role can repair a replica that is behind.
	steadyTime = 6 * time.Second
	// farTime is how long another daemon must have been much nearer to the database. One that becomes slow for all is noticed by all sooner.
	farTime = 3 * time.Second
	// MaxDistance is the highest Distance: from 400 ms, at which a question of the leader may not be answered in time.
	MaxDistance = 5
)

// Distance classifies a round trip to the database: 0 below 25 ms, and one more each time that doubles.
func Distance(roundTrip time.Duration) int {
	return min(bits.Len64(uint64(roundTrip/(25*time.Millisecond))), MaxDistance)
}

// reach is what a daemon has seen of Daemon.Doubts.
type reach struct {
	seen      map[do.ID]doubt
	lost      []do.ID
	tellAt    time.Duration // when a Reach is due; 0: none is
	abdicated uint64        // the term of the last Abdicate
	near      time.Duration // when this daemon was last not outdone
}

type doubt struct {
	is    bool
	since time.Duration
}

// lost reports whether the database has not answered a daemon for LostTime.
func (c *Core) lost(id do.ID) bool {
	d := c.reach.seen[id]
	return d.is && c.now-d.since >= LostTime-DoubtTime
}

// steady reports whether the database has answered another daemon promptly for steadyTime.
func (c *Core) steady(d Daemon) bool {
	return d.Connected && !d.Doubts && c.now-c.reach.seen[d.ID].since >= steadyTime
}

// outdone reports whether a daemon that could have the database role is much nearer to the database than d. Two steps of Distance are
// more than a factor of two, so daemons on both sides of one step do not pass the role back and forth.
func (c *Core) outdone(d Daemon) bool {
	return c.view.first(func(o Daemon) bool { return o.Distance+2 <= d.Distance && o.Takes.Database && c.steady(o) }) != nil
}

// TooFar reports whether this daemon leaves the lead to nearer ones. Below MaxDistance it can lead, which is cheaper than an election.
func (c *Core) TooFar() bool {
	return c.now-c.reach.near >= farTime && c.view.find(c.cfg.Self).Distance == MaxDistance
}

// noteDoubts follows who reaches the database. After a stall this daemon cannot tell what has happened meanwhile, and begins again.
func (c *Core) noteDoubts(passed time.Duration) {
	r, v := &c.reach, c.view
	maps.DeleteFunc(r.seen, func(id do.ID, _ doubt) bool { return v.find(id) == nil })
	for _, d := range v.Daemons {
		unheard := !d.Connected && !d.Doubts // it may have doubts that it cannot tell
		if was, known := r.seen[d.ID]; !known || was.is != d.Doubts || unheard || passed >= stallTime {
			r.seen[d.ID] = doubt{d.Doubts, c.now}
		}
	}
	if self := v.find(c.cfg.Self); self == nil || !c.outdone(*self) || passed >= stallTime {
		r.near = c.now
	}
	c.tellReach()
}

// withoutDatabase gives up what this daemon cannot do because it has lost the database, or is much farther from it than another.
func (c *Core) withoutDatabase() {
	r, v := &c.reach, c.view
	if !c.lost(c.cfg.Self) && c.now-r.near < farTime || v.Cut || !v.Complete {
		return
	}
	if c.database && v.first(func(d Daemon) bool { return c.steady(d) && d.Takes.Database }) != nil {
		c.stopDatabase()
	}
	// The role comes first, since an election takes a second.
	placed := !c.databaseBusy && c.leader.awaits.IsZero() && v.first(func(d Daemon) bool { return d.Database }) != nil
	if placed && (c.lost(c.cfg.Self) || c.TooFar()) && v.Term > r.abdicated && v.first(c.steady) != nil {
		r.abdicated = v.Term
		c.emit(Abdicate{v.Term})
	}
}

// tellReach reports a change of the daemons that have lost the database. Only an answer takes a living daemon off that list. The report waits
// a moment, since daemons notice the beginning and the end of an outage one after the other.
func (c *Core) tellReach() {
	var now Reach
	for _, d := range c.view.Daemons {
		switch {
		case !d.Doubts:
			now.Reached = append(now.Reached, d.ID)
		case !d.Connected && d.ID != c.cfg.Self: // it may be dead, and its successor of the same name may reach the database
		case c.lost(d.ID) || slices.Contains(c.reach.lost, d.ID):
			now.Lost = append(now.Lost, d.ID)
		}
	}
	if slices.SortFunc(now.Lost, do.ID.Compare); !slices.Equal(now.Lost, c.reach.lost) {
		c.reach.lost, c.reach.tellAt = now.Lost, c.now+DoubtTime
	}
	if c.reach.tellAt != 0 && c.now >= c.reach.tellAt {
		c.reach.tellAt = 0
		c.emit(now)
	}
}

// databaseTaker returns the daemon that is to get the database role, nil if none takes it. One that doubts is the last choice: its start
// of the role fails unless the database answers.
func (c *Core) databaseTaker() *Daemon {
	for _, suits := range []func(Daemon) bool{
		func(d Daemon) bool { return !d.Doubts && d.Takes.Shards }, // which does not end
		func(d Daemon) bool { return !d.Doubts },
		func(d Daemon) bool { return !c.lost(d.ID) && d.Takes.Shards },
		func(d Daemon) bool { return !c.lost(d.ID) },
	} {
		if d := c.view.first(func(d Daemon) bool { return d.Takes.Database && suits(d) && !c.outdone(d) }); d != nil {
			return d
		}
	}
	return nil
}
