package placement

import (
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/sys/backoff"
)

// Nearness decides between daemons whose releases suit a free role equally well. The greatest gets it.
type Nearness string

// The standby of the world is its next owner, after a failover and after a shutdown.
const (
	Elsewhere Nearness = ""
	AtStandby Nearness = "1"
	AtOwner   Nearness = "2"
	atHeir    Nearness = "3"
	atChosen  Nearness = "4"
)

const (
	// After a failed start, a game pauses before it asks for its role again, twice as long each time.
	minPause, maxPause = time.Second, 15 * time.Second
	// suspectTime is how long after a failed start a game gets its role only if no other process wants it.
	suspectTime = 30 * time.Second
	// maxStrikes is after how many failed moves to a daemon that lasts until the role has started there.
	maxStrikes = 2
	// minWary is how long no running role moves to a daemon after a move there has failed. It doubles, up to maxRest.
	minWary = 5 * time.Second
)

// Bidder decides how the games of one daemon ask for their roles, and what follows when one fails to start. The zero
// value is ready to use. It has one owner.
type Bidder struct {
	bids map[string]*bid
	wary rest
	down bool // a role that has failed here is not running anywhere else, either

	// Hangs is set while the start of a game here takes too long. Any other role might get stuck in the same way.
	Hangs bool
}

// bid is what a Bidder knows of one role.
type bid struct {
	// Since the game has last started here.
	failures     int
	strikes      int // the failures for which the role was taken from a daemon where it ran
	suspectUntil time.Duration
	final        bool // the game cannot run again in this process

	chosen   bool // the role is being moved here
	heir     bool // it should come here if its holder ends
	standing standing
	holder   do.ID           // the last one
	uses     map[string]bool // as that one has last told
}

func (b *Bidder) of(role string) *bid {
	if b.bids == nil {
		b.bids = map[string]*bid{}
	}
	if b.bids[role] == nil {
		b.bids[role] = new(bid)
	}
	return b.bids[role]
}

// Observe takes in the present view, under spread_roles.
func (b *Bidder) Observe(self do.ID, v RoleView) {
	b.down = false
	v.Roles = slices.Clone(v.Roles)
	for i := range v.Roles {
		r, x := &v.Roles[i], b.of(v.Roles[i].Name)
		x.recall(r)
		x.standing = r.standingOf(self)

		runs := r.Movable || (!r.Holder.IsZero() && !slices.Contains(v.Daemons, r.Holder))
		if x.failures > 0 && !x.final && !runs {
			b.down = true
		}
	}

	heirs := v.Heirs()
	for role, x := range b.bids {
		x.heir = heirs[role] == self
	}
}

// recall gives a role the classes that its holder has last told. A holder that ends falls silent just when they matter.
func (x *bid) recall(r *Role) {
	if r.Uses != nil || len(r.Contested()) == 0 || (!r.Holder.IsZero() && r.Holder != x.holder) {
		x.holder, x.uses = r.Holder, r.Uses
	}
	r.Uses = x.uses
}

// Rank returns the rank with which a game asks for its role. release is that of its program: all have the same length.
func (b *Bidder) Rank(now time.Duration, role, release string, near Nearness) string {
	x := b.of(role)
	switch {
	case !b.Takes(now, role):
		return ""
	case x.standing.rank == "": // it has observed nothing
		return release + string(near)
	case x.chosen:
		near = atChosen
	case x.heir:
		near = atHeir
	}
	return fmt.Sprintf("%s%016x%s", x.standing.rank, ^x.standing.lacks, near)
}

// Takes reports whether a game here can be expected to start.
func (b *Bidder) Takes(now time.Duration, role string) bool {
	x := b.of(role)
	return !b.Hangs && !x.final && x.strikes < maxStrikes && now >= x.suspectUntil
}

// Wary reports whether running roles should stay away from this daemon. What has kept one role from starting may do the
// same to the next, here and at the daemon that it would return to.
func (b *Bidder) Wary(now time.Duration) bool { return b.down || now < b.wary.until }

// Choose begins to move a role here from a daemon where it runs, and reports whether that is allowed.
func (b *Bidder) Choose(now time.Duration, role string) bool {
	x := b.of(role)
	if x.chosen || !b.Takes(now, role) || b.Wary(now) {
		return false
	}

	x.chosen = true
	return true
}

// Chosen reports whether the move of a role is under way. Started, Failed and Abandon end it.
func (b *Bidder) Chosen(role string) bool { return b.of(role).chosen }

// Abandon gives up the move of a role.
func (b *Bidder) Abandon(role string) { b.of(role).chosen = false }

// Started notes that a game here serves.
func (b *Bidder) Started(role string) {
	x := b.of(role)
	if x.chosen {
		b.wary.length = 0
	}
	x.failures, x.strikes, x.suspectUntil, x.chosen = 0, 0, 0, false
}

// Failed notes that a game here could not start. It returns whether the game asks for its role again, and when.
func (b *Bidder) Failed(now time.Duration, role string, restartable bool) (pause time.Duration, again bool) {
	x := b.of(role)
	if x.chosen {
		x.strikes++
		b.wary.length = backoff.Doubling{First: minWary, Max: maxRest}.Next(b.wary.length)
		b.wary.until = now + b.wary.length
	}

	x.failures++
	x.suspectUntil = now + suspectTime
	x.chosen, x.final = false, !restartable
	return backoff.Doubling{First: minPause, Max: maxPause}.After(x.failures), !x.final
}
