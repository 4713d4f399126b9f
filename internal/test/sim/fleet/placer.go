package fleet

import (
	"errors"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/wire"
)

// placer is the shell of a daemon's placement core.
type placer struct {
	core     *placement.Core
	row      daemonRow
	offer    placement.Offer
	database bool
	states   []*state // by shard
	syncs    int

	told   time.Duration // to end; 0: it was not
	exited bool
}

// memory is the content of a shard.
type memory struct {
	life  uint32 // another one each time that the shard begins from its rows
	count uint32 // of changes in that life
}

// state stands for a state server.
type state struct {
	memory
	epoch    uint32
	departed bool
	stopped  bool
	peer     *process // to which it is entrusted
}

const workTime = 10 * second

var errRefused = errors.New("refused")

func newPlacer(p *process) *placer {
	p.transits = map[int]*transit{}
	cfg := placement.Config{Self: p.id, Shards: len(p.f.shards), State: p.machine.state, Database: p.machine.state, EndTime: endTime}
	return &placer{core: placement.New(cfg), states: make([]*state, cfg.Shards)}
}

// status is what a daemon's subscriptions say.
func (p *process) status() placement.Daemon {
	d := placement.Daemon{ID: p.id, Database: p.database, Takes: p.offer}
	for n, s := range p.states {
		if s != nil && !s.departed && !s.stopped {
			d.Shards = append(d.Shards, n)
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

// tick lets each State change something, and write.
func (p *process) tick() {
	for n, s := range p.states {
		if s != nil && !s.stopped && !p.exited {
			s.count++
			p.f.judgeWrite(p, n, s)
		}
	}
	p.place(nil)
}

func (p *process) end() {
	p.later(0, func() {
		if p.told == 0 {
			p.f.note("%s is told to end", p.name)
			p.told = p.f.now
			p.place(placement.End{})
		}
	})
}

func (p *process) place(in placement.Input) {
	for _, o := range p.core.Step(p.clock(), p.view(), in) {
		switch o := o.(type) {
		case placement.Message:
			if q := p.peer(o.Peer); q != nil {
				p.post(q, func(*peer) { q.place(placement.Message{Peer: p.id, Body: o.Body}) })
			}
		case placement.Offer:
			p.offer = o
			p.tellAll()
		case placement.Work:
			p.later(p.f.delay(), func() { p.work(o) })
		case placement.Exit:
			p.f.note("%s exits: %v", p.name, o.Err)
			p.f.judgeExit(p, o.Err)
			p.f.lose(p)
			p.exited = true
			p.goodbye()
		}
	}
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
	case placement.Read, placement.Claim, placement.Own, placement.Save, placement.StartDatabase:
		if w.Op == placement.Save && !s.stopped {
			s.stopped = true
			p.tellAll()
		}
		var then func()
		p.query(2*second, func() { then = p.transact(&d) }, func(err error) {
			if then != nil {
				then()
			}
			done(err)
		})
		return
	case placement.StopDatabase:
		p.database = false
		p.tellAll()
	case placement.Sync:
		p.sync(workTime, done)
		return
	case placement.Depart:
		p.depart(w.Shard, done)
		return
	case placement.Copy, placement.Stop:
		s.stopped, d.Enough = w.Op == placement.Stop, f.chance(60)
		d.Part = &wire.Replica{
			Partitions: []do.Partition{do.Partition(w.Shard)}, Epoch: s.epoch, Lives: s.life, Asked: s.count, Before: w.Number, More: !s.stopped,
		}
	case placement.Entrust:
		if d.Err = p.entrust(w.Shard, w.Peer); d.Err == nil {
			s.peer = f.find(w.Peer)
		}
	case placement.Restart:
		if p.states[w.Shard], d.Err = nil, p.entrust(w.Shard, p.id); d.Err == nil {
			f.counts.Restarts++
			p.start(w.Shard, "restarts", &state{memory: s.memory, epoch: s.epoch})
		} else {
			f.judgeRelease(p, w.Shard, s)
		}
	case placement.Release:
		p.states[w.Shard] = nil
	case placement.Take:
		d.Err = p.take(w.Shard, w.Part)
	}
	done(nil)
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
		s := &state{memory: f.judgeClaim(p, d.Shard, r.saved), epoch: db.epoch}
		*r = row{Row: placement.Row{Epoch: db.epoch, Owner: p.id}}
		d.Row, p.states[d.Shard], s.stopped = r.Row, s, true
		return func() { s.stopped = false; p.start(d.Shard, "claims", s) }
	case placement.Own, placement.Save:
		s := p.states[d.Shard]
		if d.Op == placement.Save {
			d.Row.Epoch = s.epoch
		}
		if d.Deposed = d.Row.Epoch < r.Epoch; d.Deposed {
			d.Err = errRefused
			return nil
		}
		if r.Owner = p.id; d.Op == placement.Save {
			f.note("%s saves shard %d", p.name, d.Shard)
			f.counts.Saved++
			r.saved, p.states[d.Shard] = &s.memory, nil
		}
	}
	return nil
}

func (p *process) start(shard int, how string, s *state) {
	p.f.note("%s %s shard %d with epoch %d", p.name, how, shard, s.epoch)
	p.states[shard] = s
	delete(p.transits, shard)
	p.tellAll()
}

func (p *process) depart(shard int, done func(error)) {
	for _, q := range p.daemonPeers() {
		p.post(q, departs(q, shard, do.ID{}))
	}
	s := p.states[shard]
	s.departed, p.transits[shard] = true, &transit{from: p.id}
	p.sync(workTime, func(err error) {
		if err != nil {
			s.departed = false
			p.start(shard, "keeps", s)
		}
		done(err)
	})
}

func (p *process) entrust(shard int, to do.ID) error {
	t := p.transits[shard]
	if t == nil || t.from != p.id || to != p.id && !slices.ContainsFunc(p.daemonPeers(), func(q *peer) bool { return q.id == to }) {
		return errRefused
	}
	t.next = to
	for _, q := range p.daemonPeers() {
		p.post(q, func(*peer) { q.entrusted(p.id, shard, to) })
	}
	return nil
}

func (p *process) take(shard int, part *wire.Replica) error {
	f := p.f
	if f.now < playTime && f.chance(4) {
		return errRefused
	}
	if !part.More {
		if f.counts.Handovers++; !f.db.reached(p) {
			f.counts.HandoversWithoutDatabase++
		}
		p.start(shard, "takes", &state{memory: memory{part.Lives, part.Asked}, epoch: part.Epoch})
	}
	return nil
}
