package fleet

import (
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/wire"
)

// placer is the shell of a daemon's placement core.
type placer struct {
	core     *placement.Core
	row      daemonRow
	offer    placement.Offer
	database bool
	states   []*state // by shard
	standbys []*standby
	copies   []int // as the other daemons were told
	syncs    int
	spread   *spreader // nil without a game

	answered  time.Duration // when the database last answered a ping
	doubts    bool          // as the other daemons were told
	abdicated uint64        // the term of the last placement.Abdicate

	unanswered time.Duration // when the answer to a query was last lost
	told       time.Duration // to end; 0: it was not
	exited     bool
}

const workTime = 10 * second

var errRefused = errors.New("refused")

func newPlacer(p *process) *placer {
	cfg := placement.Config{Self: p.id, Shards: len(p.f.shards), State: p.machine.state, Database: p.machine.state, EndTime: endTime}
	return &placer{core: placement.New(cfg), states: make([]*state, cfg.Shards), standbys: make([]*standby, cfg.Shards)}
}

// status is what a daemon's subscriptions say.
func (p *process) status() placement.Daemon {
	d := placement.Daemon{ID: p.id, Database: p.database, Takes: p.offer, Doubts: p.doubts, Copies: p.copies}
	for n, s := range p.states {
		if s != nil && !s.hidden {
			d.Shards = append(d.Shards, n)
		}
		if p.standbys[n] != nil {
			d.Standbys = append(d.Standbys, n)
		}
	}
	return d
}

// holds returns the shards that a daemon has in memory.
func (p *process) holds() (shards []int) {
	for n, s := range p.states {
		if s != nil {
			shards = append(shards, n)
		}
	}
	return shards
}

// tick lets each State change something.
func (p *process) tick() {
	for n, s := range p.states {
		if s != nil && !s.stopped && !p.exited {
			p.change(n, s)
		}
	}
	p.doubt()
	p.place(nil)
}

func (p *process) end() {
	p.later(0, func() {
		if p.told == 0 {
			p.f.note("%s is told to end", p.name)
			p.told = p.f.now
			p.spread.drain()
			p.place(placement.End{})
		}
	})
}

func (p *process) place(in placement.Input) {
	for _, o := range p.core.Step(p.clock(), p.view(), in) {
		switch o := o.(type) {
		case placement.Message:
			p.order(o)
		case placement.Cancel:
			p.states[o.Shard].cancelled = true
		case placement.Offer:
			p.offer = o
			p.tellAll()
		case placement.Work:
			switch o.Op {
			case placement.Protect, placement.Yield:
				p.states[o.Shard].cancelled = false
			case placement.DropStandby:
				p.states[o.Shard].contests = true
			case placement.StopDatabase:
				p.f.judgeStop(p)
			case placement.Drop:
				p.f.judgeResignation(p, o.Shard)
			}
			p.later(p.f.delay(), func() { p.work(o) })
		case placement.Abdicate:
			p.abdicated = o.Term
			p.f.counts.Abdications++
			p.f.judgeGivingWay(p, "the lead")
		case placement.Trouble:
			if errors.Is(o.Err, placement.ErrSlow) && strings.HasSuffix(o.What, "drops its standby") {
				p.f.judgeSlow(p, o.What)
			}
		case placement.Exit:
			p.f.note("%s exits: %v", p.name, o.Err)
			p.f.judgeExit(p, o.Err)
			p.exited = true
			p.f.review()
			p.goodbye()
		}
	}

	if copies := p.core.Copies(); !slices.Equal(copies, p.copies) {
		p.copies = copies
		p.tellAll()
	}
}

// saveUnclaimed is the last step of a daemon that was declared dead. Its transaction races with claims and contests.
func (p *process) saveUnclaimed() {
	w, ok := p.core.LastSave()
	if !ok || p.exited {
		return
	}

	p.f.after(p.f.delay(), func() {
		if !p.f.db.reached(p) || p.states[w.Shard] == nil {
			return
		}

		p.transact(&placement.Done{Work: w})
	})
}

// order sends an order, and shows it to the oracle.
func (p *process) order(m placement.Message) {
	q, n := p.peer(m.Peer), int(m.Order.Shard)
	if q == nil {
		return
	}
	if m.Order.Kind >= wire.OrderFollow {
		p.f.note("%s -> %s: %v", p.name, q.name, m.Order)
		p.f.interrupt(p, q.process)
	}
	switch s := p.states[n]; {
	case m.Order.Kind == wire.OrderPromote:
		s.yielded = true
		p.f.reviewAfter(p, q.process)
	case m.Order.Kind == wire.OrderDismiss && s.standby != nil:
		s.standby.void = true
		p.f.reviewAfter(p, q.process)
	case m.Order.Kind == wire.OrderResigned && !p.f.db.reached(p) && p.standbys[n] != nil && p.standbys[n].complete:
		p.f.counts.ResignedWithoutDatabase++
	}
	p.post(q, func(from *peer) {
		if b := q.standbys[n]; b != nil && m.Order.Kind == wire.OrderComplete && b.row.Version == m.Order.Version && !b.barred {
			b.complete = true
		}
		q.place(placement.Message{Peer: p.id, Order: m.Order})
	})
}

func (p *process) work(w placement.Work) {
	f, s, d := p.f, p.states[w.Shard], placement.Done{Work: w}
	done := func(err error) {
		if err != nil {
			d.Err = err
		}
		p.place(d)
	}
	switch w.Op {
	case placement.Read, placement.Claim, placement.Own, placement.DropStandby, placement.TakeOver, placement.Save, placement.StartDatabase:
		if w.Op == placement.Save && !s.stopped {
			s.stopped, s.hidden = true, true
			p.tellAll()
		}
		var then func()
		p.query(2*second, w.Op >= placement.Own && w.Op <= placement.TakeOver, func() { then = p.transact(&d) }, func(err error) {
			if then != nil {
				then()
			}
			if err != nil {
				d.Deposed = false
			}
			done(err)
		})
	case placement.StopDatabase:
		p.database = false
		p.tellAll()
		done(nil)
	case placement.Protect:
		p.protect(w.Shard, f.find(w.Peer), done)
	case placement.Unprotect:
		p.unprotect(w.Shard)
		done(nil)
	case placement.Yield:
		s.stopped = true
		p.await(s, func() bool { return s.acked == s.last }, func(err error) { s.stopped = err == nil; done(err) })
	case placement.Release:
		p.states[w.Shard] = nil
		p.tellAll()
		done(nil)
	case placement.Follow:
		p.standbys[w.Shard] = &standby{row: w.Row, owner: f.find(w.Peer)}
		p.tellAll()
		p.sync(workTime, done)
	case placement.Promote:
		done(p.promote(w))
	case placement.Drop:
		p.standbys[w.Shard] = nil
		p.tellAll()
		done(nil)
	}
}

// transact runs in the database. It returns what the daemon does when it has the answer.
func (p *process) transact(d *placement.Done) (then func()) {
	f, db := p.f, &p.f.db
	r := &db.shards[d.Shard]
	switch d.Op {
	case placement.Read:
		d.Row = r.Row
	case placement.StartDatabase:
		if d.Term == db.term {
			return func() { p.database = true; p.tellAll() }
		}
		d.Err = errRefused
	case placement.Claim:
		if d.Term != db.term || d.Row != r.Row {
			d.Err = errRefused
			return nil
		}
		db.epoch++
		s := &state{last: f.judgeClaim(p, d.Shard, r.saved), epoch: db.epoch, stopped: true, hidden: true}
		*r = row{first: db.epoch, Row: placement.Row{Epoch: db.epoch, Owner: p.id}}
		d.Row, p.states[d.Shard] = r.Row, s
		f.reviewAfter(p)
		return func() { s.stopped, s.hidden = false, false; p.start(d.Shard, "claims", s) }
	case placement.Own, placement.DropStandby, placement.TakeOver, placement.Save:
		if d.Epoch = r.Epoch; d.Op == placement.TakeOver && r.Epoch > d.Row.Epoch && r.Owner == p.id {
			return nil
		}
		contested := d.Op == placement.DropStandby || d.Op == placement.TakeOver
		if d.Deposed = !r.admits(d.Row, p.id); d.Deposed {
			if d.Err = errRefused; contested {
				f.counts.Outrun++
			}
			return nil
		}
		wins := contested && r.Version != d.Row.Version
		if r.Version, r.Owner = d.Row.Version, p.id; d.Op == placement.TakeOver {
			db.epoch++
			r.Epoch, r.Version, d.Epoch = db.epoch, 0, db.epoch
			r.saved = nil
		}
		if wins {
			f.judgeContest(p, d.Shard, d.Op)
		}
		if d.Op == placement.Save {
			f.note("%s saves shard %d", p.name, d.Shard)
			f.counts.Saved++
			r.saved, p.states[d.Shard] = p.states[d.Shard].last, nil
		}
	}
	return nil
}

func (p *process) start(shard int, how string, s *state) {
	p.f.note("%s %s shard %d with epoch %d", p.name, how, shard, s.epoch)
	p.states[shard] = s
	p.tellAll()
}
