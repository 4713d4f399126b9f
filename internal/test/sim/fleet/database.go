package fleet

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/internal/registry"
)

// database decides as package sqldb does.
type database struct {
	away    period
	daemons []*daemonRow
	term    uint64 // the highest
	leader  *daemonRow
	shards  []row
	epoch   uint32 // the last one given
}

// daemonRow has the times until which a daemon counts as alive and is barred, and at which it has held and asked for the registry; 0: never.
type daemonRow struct{ alive, barred, held, asked time.Duration }

const askTime = 750 * ms

type row struct {
	placement.Row
	saved *change
	first uint32 // the epoch of the last claim. Only the oracle knows it
}

// admits reports whether a daemon may enter itself in the row, with an epoch and a version.
func (r *row) admits(asked placement.Row, daemon do.ID) bool {
	return asked.Epoch == r.Epoch && (asked.Version > r.Version || asked.Version == r.Version && r.Owner == daemon)
}

func (db *database) reached(p *process) bool { return !db.missed(p, p.f.now) }

// missed reports whether a process could not reach the database at some time since then.
func (db *database) missed(p *process, since time.Duration) bool {
	return db.away.touches(since, p.f.now) || p.machine.noDB.touches(since, p.f.now)
}

// query runs a transaction. The process may stand still before and after it.
func (p *process) query(limit time.Duration, lingers bool, transaction func(), done func(error)) {
	fail := func() { p.later([]time.Duration{ms, limit}[p.f.rand.IntN(2)], func() { done(errAway) }) }
	p.later(p.f.delay(), func() {
		if !p.f.db.reached(p) {
			fail()
			return
		}
		if p.f.now < playTime && lingers && p.f.chance(2) { // the answer is lost, and the commit may come long after the daemon has given up
			p.f.after(p.f.within(5*second), func() {
				if !p.f.db.away.touches(p.f.now, p.f.now) {
					p.f.counts.LateRows++
					transaction()
				}
			})
			p.unanswered = p.f.now
			fail()
			return
		}
		transaction()
		p.later(p.f.delay(), func() { done(nil) })
	})
}

func (p *process) beat() {
	p.row.alive = p.f.now + 5*second
	p.every(second, func() {
		if p.f.db.reached(p) && !p.exited {
			p.row.alive = p.f.now + 5*second
		}
	})
}

// ping asks the database several times a second.
func (p *process) ping() {
	p.answered = p.f.now
	p.every(placement.DoubtTime/4, func() {
		if p.f.db.reached(p) {
			p.later(p.f.delay(), func() { p.answered = p.f.now })
		}
	})
}

// doubt tells the other daemons whether the database answers this one.
func (p *process) doubt() {
	if is := p.f.now-p.answered >= placement.DoubtTime; is != p.doubts {
		p.doubts = is
		p.tellAll()
	}
}

// allSilent reports whether no daemon counts as alive, and some have not left.
func (db *database) allSilent(now time.Duration) bool {
	var last time.Duration
	for _, r := range db.daemons {
		last = max(last, r.alive)
	}
	return last != 0 && last <= now
}

func (db *database) leave(p *process) {
	if db.reached(p) {
		p.row = daemonRow{}
	}
}

func (db *database) claim(p *process, patience time.Duration, isNew bool) uint64 {
	now := p.f.now
	lately := func(t time.Duration) bool { return t != 0 && now-t < patience }
	if now < p.row.barred {
		return 0
	}
	p.row.asked = now
	living := slices.DeleteFunc(slices.Clone(db.daemons), func(r *daemonRow) bool { return r.alive <= now })
	asked := slices.DeleteFunc(slices.Clone(living), func(r *daemonRow) bool { return r.asked == 0 || now-r.asked >= askTime })
	if isNew && slices.ContainsFunc(living, func(r *daemonRow) bool { return r != &p.row }) || db.leader != nil && db.leader != &p.row && lately(db.leader.held) && 2*len(asked) <= len(living) {
		return 0
	}
	p.f.note("%s wins election %d: %d of %d have asked", p.name, db.term+1, len(asked), len(living))
	for _, r := range db.daemons {
		r.asked, r.barred = 0, 0
	}
	db.term, db.leader, p.row.held, p.row.asked = db.term+1, &p.row, now, 0
	if p.f.counts.Elections++; isNew {
		p.f.judgeFounding(p)
	}
	return db.term
}

func (db *database) hold(p *process, h registry.Hold) uint64 {
	if h.Election != db.term {
		return 0
	}
	p.row.held = p.f.now
	for _, id := range h.Bars {
		r := &p.f.find(id).row
		r.asked, r.barred = 0, p.f.now+lease
	}
	return h.Election
}
