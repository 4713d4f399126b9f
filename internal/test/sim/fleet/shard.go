package fleet

import (
	"time"

	"github.com/otpd/otpd/internal/daemon/placement"
)

// change is the content of a shard: its last change, and by that all earlier ones.
type change struct {
	before *change
	number int
}

// has reports whether a change is among those up to this one.
func (c *change) has(o *change) bool {
	for c != nil && c.number > o.number {
		c = c.before
	}
	return c == o
}

// state stands for a state server.
type state struct {
	last    *change
	epoch   uint32
	stopped bool
	hidden  bool // it has no subscriptions

	standby   *standby // that it sends its changes to
	at        *process // of that one
	acked     *change
	unacked   []time.Duration // when the later changes were sent
	waits     bool            // outputs wait for the standby
	cancelled bool

	// Known to the oracle alone.
	yielded  bool // it has told its standby to take over
	contests bool // it has asked the row to drop its standby
	replaced bool // its standby has, or has won the row
}

// standby stands for a state server that has not started.
type standby struct {
	row    placement.Row
	owner  *process
	of     *state
	last   *change
	broken bool
	stuck  bool

	// Known to the oracle alone.
	complete bool // it has heard so
	void     bool // it was dismissed, or is barred
	dropped  bool // its owner has won the row
	barred   bool // it cannot take over any more: it has resigned or failed, or has lost the row
}

// change lets a State take one step.
func (p *process) change(shard int, s *state) {
	s.last = &change{s.last, s.last.number + 1}
	p.replicate(shard, s)
	if !s.waits {
		p.f.judgeRelease(p, shard, s, s.last)
	}
}

// replicate sends the last change to the standby. Its acknowledgement releases the outputs.
func (p *process) replicate(shard int, s *state) {
	if s.standby == nil || !s.waits { // a part of the objects is of no use
		return
	}
	b, last, q := s.standby, s.last, p.peer(s.at.id)
	s.unacked = append(s.unacked, p.f.now)
	p.post(q, func(from *peer) {
		if q.standbys[shard] != b || b.broken || b.stuck {
			return
		}
		b.last = last
		q.post(from, func(*peer) {
			if p.states[shard] == s && s.standby == b && !p.exited {
				if s.acked, s.unacked = last, s.unacked[1:]; s.waits {
					p.f.judgeRelease(p, shard, s, last)
				}
			}
		})
	})
}

func (p *process) protect(shard int, at *process, done func(error)) {
	f, s := p.f, p.states[shard]
	if b := at.standbys[shard]; b != nil && b.owner == p {
		s.standby, s.at, b.of = b, at, s
	}
	filled := f.now + f.within(2*second)
	p.await(s, func() bool { return f.now >= filled }, func(err error) {
		if err != nil || f.now < playTime && f.chance(4) {
			done(errRefused)
			return
		}
		last := s.last
		s.waits, s.acked, s.unacked = true, nil, nil
		p.await(s, func() bool { return s.acked.has(last) }, done)
	})
}

func (p *process) unprotect(shard int) {
	s := p.states[shard]
	p.f.judgeAlone(p, shard, s)
	if s.stopped {
		p.f.counts.Resumed++
	}
	if s.contests && s.standby != nil && !s.standby.dropped {
		p.f.counts.ResignedInContest++
	}
	s.standby, s.waits, s.stopped, s.yielded, s.contests = nil, false, false, false, false
	p.f.judgeRelease(p, shard, s, s.last)
}

// await calls done when something is true, or the work is cancelled.
func (p *process) await(s *state, is func() bool, done func(error)) {
	switch {
	case is():
		done(nil)
	case s.cancelled:
		done(errRefused)
	default:
		p.later(20*ms, func() { p.await(s, is, done) })
	}
}

func (p *process) promote(w placement.Work) error {
	f, b := p.f, p.standbys[w.Shard]
	failover := w.Row.Epoch != b.row.Epoch
	if b.broken || !failover && f.now < playTime && f.chance(4) {
		b.void, b.barred = true, true
		f.reviewAfter(b.owner)
		if b.of.yielded { // the owner may end before it hears of this
			f.shards[w.Shard].lost = true
		}
		return errRefused
	}
	switch {
	case failover:
		f.counts.Failovers++
	case f.db.reached(p):
		f.counts.Handovers++
	default:
		f.counts.HandoversWithoutDatabase++
	}
	if b.last == nil {
		f.fail("%s starts shard %d from an empty standby", p.name, w.Shard)
		return errRefused
	}
	b.of.replaced, p.standbys[w.Shard] = true, nil
	p.start(w.Shard, "takes", &state{last: b.last, epoch: w.Row.Epoch})
	return nil
}

// breakStandby lets a standby fail, as when it cannot read a record.
func (p *process) breakStandby(shard int) {
	if b := p.standbys[shard]; b != nil && (p.f.rough || !p.indispensable()) {
		p.f.note("the standby of shard %d at %s breaks", shard, p.name)
		b.broken, b.void, b.barred = true, true, true
		p.f.review()
		p.place(placement.Broken{Shard: shard, Row: b.row, Err: errRefused})
	}
}
