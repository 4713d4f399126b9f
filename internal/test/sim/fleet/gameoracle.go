package fleet

import (
	"fmt"
	"slices"
	"time"
)

// evenTime is how long roles may take to be spread evenly, because failed moves are repeated only after long pauses.
const evenTime = 40 * time.Minute

// knows returns how much a daemon knows of the class that a role runs.
func (h *hosted) knows() uint32 { return h.p.spread.release.Knows[h.class] }

// calmSince reports whether the same daemons have heard each other and the database since some time.
func (f *fleet) calmSince(since time.Duration) bool {
	since -= 2 * lease
	return f.whole() && max(f.last, f.troubled, f.db.away.to) < since &&
		!slices.ContainsFunc(f.daemons(), func(p *process) bool { return p.born >= since })
}

// judgeHolder: a role has one holder. That is no daemon which knows less than another that waits, or where the role has
// just failed. Attempts back off, and only a restartable role is tried again.
func (g *game) judgeHolder(t *turn) {
	f, h := g.f, t.of
	f.note("%s gets %s", h.p.name, h.name)
	if h.failures > 0 && (!h.restartable || f.now-h.failed < second<<min(h.failures-1, 3)) {
		f.fail("%s tries %s again too soon after %d failures", h.p.name, h.name, h.failures)
	}
	if !h.pulled && h.served > 0 {
		g.counts.Inherited++
	}
	if h.knows() == 0 {
		g.counts.Unknowing++
	}

	// Until daemons have told each other their classes, the newest release wins, even if it is from another branch.
	inOrder := h.class != "Lantern" || g.releases < len(releases)
	for _, o := range g.turns {
		switch {
		case o == t || o.of.role != h.role || o.ended():
		case o.holds:
			f.fail("%s and %s both have %s", h.p.name, o.of.p.name, h.name)
		case o.queued == 0 || o.of.failures > 0:
		case h.failures > 0 && f.now-h.failed < 20*second:
			f.fail("%s gets %s, which has just failed there, although %s waits", h.p.name, h.name, o.of.p.name)
		case o.of.knows() > h.knows() && inOrder:
			f.fail("%s gets %s, although %s knows more of it", h.p.name, h.name, o.of.p.name)
		}
	}
}

func (g *game) noteStart(h *hosted) {
	if h.failures > 0 {
		g.counts.Recoveries++
	}
	h.failures, h.failedMoves = 0, 0
}

func (g *game) noteFailure(h *hosted) {
	g.f.note("%s fails at %s", h.name, h.p.name)
	g.counts.FailedStarts++
	h.failures++
	h.failed, g.failed = g.f.now, g.f.now
	if h.pulled {
		g.counts.FailedMoves++
		h.failedMoves++
		h.p.spread.failedMove = g.f.now
	}
}

// judgePull: a running role is not moved to a daemon where it keeps failing, where a move has just failed, or which
// cannot start a role that is down.
func (g *game) judgePull(to *hosted) {
	f, s := g.f, to.p.spread
	if to.failedMoves >= 2 || (s.failedMove > 0 && f.now-s.failedMove < 5*second) {
		f.fail("%s is moved to %s, where moves fail", to.name, to.p.name)
	}

	for _, h := range s.games {
		isDown := h.restartable && h.failures > 1 && f.now-h.served > 3*second
		if isDown && f.calmSince(f.now) {
			f.fail("%s is moved to %s, which cannot start %s", to.name, to.p.name, h.name)
		}
	}
}

// judgeMove: a role is not moved to a daemon that knows less of it. Without a new trouble it never moves back, and
// leaves no daemon twice.
func (g *game) judgeMove(from, to *hosted) {
	f := g.f
	f.note("%s moves from %s to %s", from.name, from.p.name, to.p.name)
	g.counts.Moves++
	if to.p.spread.release.Rank < from.p.spread.release.Rank {
		g.counts.MovesToOlder++
	}
	if to.knows() < from.knows() {
		f.fail("%s moves to %s, which knows less of it", to.name, to.p.name)
	}

	for _, p := range []*process{from.p, to.p} {
		left, has := from.left[p]
		if has && f.calmSince(left) && (g.failed == 0 || g.failed < left-time.Minute) {
			f.fail("%s moves back and forth: it has left %s at %v", to.name, p.name, left)
		}
	}
	from.left[from.p] = f.now
}

// judgeEnd: soon after the troubles each role runs, unless it is being moved. In the end they are spread evenly. The
// run goes on until they have been for a while.
func (g *game) judgeEnd() {
	f := g.f
	f.after(second, g.judgeEnd)
	for i, r := range g.roles {
		possible := slices.ContainsFunc(f.daemons(), func(p *process) bool {
			return r.brokenAt != p.machine && (r.restartable || p.spread.games[i].failures == 0)
		})
		if possible && f.now-r.served > recoveryTime && f.calmSince(f.now-recoveryTime) {
			f.fail("%s does not run", r.name)
		}
	}

	if why := g.uneven(); why != "" && f.now > evenTime {
		f.fail("in the end %s", why)
	} else if why != "" {
		f.until = max(f.until, f.now+restTime)
	}
}

// uneven names a role that ought to move, if there is one.
func (g *game) uneven() string {
	load := map[*process]int{}
	var running []*hosted
	for _, t := range g.turns {
		if t.serves && !t.ended() {
			load[t.of.p]++
			running = append(running, t.of)
		}
	}

	for _, h := range running {
		best := h.knows()
		for _, p := range g.f.daemons() {
			best = max(best, p.spread.game(h.name).knows())
		}

		for _, p := range g.f.daemons() {
			to := p.spread.game(h.name)
			isBroken := slices.ContainsFunc(g.roles, func(r *role) bool { return r.brokenAt == p.machine })
			if h.restartable && to.knows() == best && !isBroken && to.failedMoves < 2 && load[h.p] > load[p]+1 {
				return fmt.Sprintf("%s has %d roles with %s, and %s %d", h.p.name, load[h.p], h.name, p.name, load[p])
			}
		}
	}
	return ""
}
