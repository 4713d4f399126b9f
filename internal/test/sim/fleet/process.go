package fleet

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/messagedirector/registry"
)

// process is a daemon or an AI process. It is the shell of its keeper.
type process struct {
	f       *fleet
	id      do.ID
	name    string
	machine *machine // of the daemon itself, or of the one with which an AI process is connected
	born    time.Duration
	gone    bool
	stop    period // the last time that it stood still
	keeper  *registry.Keeper
	term    uint64        // in which it kept the registry when last looked at
	moved   time.Duration // when an AI process last went to another daemon

	declared  bool // dead, by some registrar
	estranged bool // another daemon has dropped it

	bus
	*placer // nil: it is an AI process
}

var errAway = errors.New("no answer")

// later runs f in the process, once that runs.
func (p *process) later(d time.Duration, f func()) {
	p.f.after(d, func() {
		switch {
		case p.gone:
		case p.stands():
			p.later(p.stop.to-p.f.now, f)
		default:
			f()
		}
	})
}

func (p *process) stands() bool { return p.stop.touches(p.f.now, p.f.now) }

func (p *process) clock() time.Duration { return p.f.now - p.born }

func (f *fleet) newProcess(kind string, m *machine) *process {
	n := len(f.all) + 1
	return &process{f: f, id: do.WellKnown(uint64(n)), name: fmt.Sprintf("%s%d@%d", kind, n, m.index), machine: m, born: f.now}
}

// boot starts a daemon after a while. It needs the database, and a registry or nobody else. If all others are silent it waits for them once.
func (f *fleet) boot(m *machine, after time.Duration, waited bool) {
	f.after(after, func() {
		p := f.newProcess("daemon", m)
		p.placer = newPlacer(p)
		switch {
		case f.db.reached(p) && !waited && f.db.allSilent(f.now):
			f.boot(m, reportTime, true)
			return
		case !f.db.reached(p) || !p.join():
			f.boot(m, 300*ms, false)
			return
		}
		m.daemon = p
		f.db.daemons = append(f.db.daemons, &p.row)
		p.beat()
		p.ping()
		p.every(placement.TickEvery, p.tick)
		f.game.host(p)
	})
}

func (f *fleet) startAI(i int) {
	f.after(second, func() {
		p := f.newProcess("ai", f.machines[f.rand.IntN(len(f.machines))])
		if f.ais[i] = p; p.machine.daemon == nil || !p.join() {
			f.startAI(i)
		}
	})
}

// join enters the registry, or begins one.
func (p *process) join() bool {
	f, daemon := p.f, p.placer != nil
	cfg := registry.Config{Lease: lease, Arbiter: daemon, Own: registry.Record{Node: p.id, Name: p.name, State: registry.Alive, Daemon: daemon}}
	all := f.daemons()
	if daemon && slices.ContainsFunc(all, func(o *process) bool { return !p.reaches(o) || o.stands() }) {
		return false
	}
	if i := slices.IndexFunc(all, func(o *process) bool { return o.keeper.Keeps() != 0 && p.reaches(o) && !o.stands() }); i >= 0 {
		f.all = append(f.all, p)
		cfg.Own.Epoch = all[i].serve(registry.Request{Op: registry.OpEpoch}).Epoch
		cfg.Own = all[i].serve(registry.Request{Op: registry.OpSwap, Record: &cfg.Own}).Records[0]
	} else if !daemon {
		return false
	} else if cfg.Election = f.db.claim(p, registry.Patience, true); cfg.Election == 0 {
		return false
	} else {
		f.all = append(f.all, p)
	}
	f.note("%s starts", p.name)
	p.keeper = registry.NewKeeper(cfg)
	p.every(p.keeper.Every(), func() { p.keep(p.keeper.Tick(p.clock(), p.links())) })
	return true
}

func (p *process) every(d time.Duration, f func()) {
	var again func()
	again = func() { f(); p.later(d, again) }
	p.later(0, again)
}

// reaches reports whether the bus carries something from one process to another now. It waits in the socket of one that stands still.
func (p *process) reaches(o *process) bool {
	for _, end := range []*process{p, o} {
		if via := end.machine.daemon; end.placer == nil && (via == nil || via.stands()) {
			return false
		}
	}
	return !o.gone && !p.machine.cuts[o.machine.index].touches(p.f.now, p.f.now)
}

func (p *process) step(in registry.Input) { p.keep(p.keeper.Step(p.clock(), in)) }

func (p *process) serve(q registry.Request) *registry.Answer {
	a, out := p.keeper.Serve(p.clock(), q)
	p.keep(out)
	return a
}

// keep carries out what the keeper has decided.
func (p *process) keep(outputs []registry.Output) {
	f := p.f
	if term := p.keeper.Keeps(); term != p.term {
		f.note("%s keeps the registry in term %x", p.name, term)
		if p.term = term; term != 0 && p.keeper.Leads() == 0 {
			f.counts.Deputies++
		}
	}
	for _, o := range outputs {
		switch o := o.(type) {
		case registry.Request:
			p.request(o)
		case registry.Change:
			f.judgeChange(p, o)
			p.publish(o)
		case registry.Vote:
			p.publish(o)
		case registry.Claim:
			p.askArbiter(func() uint64 { return f.db.claim(p, o.Patience, o.New) })
		case registry.Hold:
			if p.abdicated == o.Election {
				p.later(0, func() { p.step(registry.Verdict{}) })
				continue
			}
			p.askArbiter(func() uint64 { return f.db.hold(p, o) })
		case registry.Seen:
			p.seen(o.Record)
		case registry.Forget:
			p.seen(registry.Record{Node: o.Node, State: registry.Dead})
		case registry.Reprieved:
			f.note("%s waits for %s", p.name, o.Name)
			f.counts.Reprieves++
		case registry.Listed:
			p.listed = true
		case registry.Renewed:
			if o.Err != nil && p.placer == nil && (f.now-p.moved > lease/2 || p.machine.daemon == nil) {
				p.goElsewhere()
			}
		case registry.End:
			f.note("%s ends: %v", p.name, o.Err)
			f.judgeExit(p, o.Err)
			if p.placer != nil {
				p.saveUnclaimed()
			}
			p.die()
			return
		}
	}
}

func (p *process) goElsewhere() {
	all := slices.DeleteFunc(p.f.daemons(), func(d *process) bool { return d.stands() })
	if len(all) > 0 {
		p.machine, p.moved = all[p.f.rand.IntN(len(all))].machine, p.f.now
	}
}

// publish loses a message now and then. Each receiver gets the rest in order.
func (p *process) publish(in registry.Input) {
	for _, o := range slices.Concat(p.f.daemons(), p.f.ais) {
		if o != nil && o.keeper != nil && o != p && p.reaches(o) && !p.f.chance(1) {
			o.later(ms, func() { o.step(in) })
		}
	}
}

// request sends a request to all registrars. The first answer counts.
func (p *process) request(q registry.Request) {
	open, limit := true, ms
	end := func(r registry.Result) {
		if r.Request = q; open {
			open = false
			p.step(r)
		}
	}
	for _, o := range p.f.daemons() {
		if o.keeper.Keeps() == 0 || !p.connected(o) {
			continue
		}
		if limit = lease / 3; p.reaches(o) {
			o.later(p.f.delay(), func() {
				if a := o.serve(q); a != nil && o.reaches(p) {
					p.later(p.f.delay(), func() { end(registry.Result{Answer: *a}) })
				}
			})
		}
	}
	p.later(limit, func() { end(registry.Result{Err: errAway}) })
}

func (p *process) askArbiter(ask func() uint64) {
	var v registry.Verdict
	p.query(registry.ArbiterTime, false, func() { v.Election = ask() }, func(err error) {
		if err != nil {
			v = registry.Verdict{Err: err}
		}
		p.step(v)
	})
}

// die ends a process without a goodbye. Another one takes its place.
func (p *process) die() {
	if p.gone {
		return
	}
	f := p.f
	p.gone = true
	if p.placer == nil {
		f.startAI(slices.Index(f.ais, p))
		return
	}
	f.review()
	p.machine.daemon = nil
	f.noteThinning()
	f.boot(p.machine, f.within(f.downtime), false)
}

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
