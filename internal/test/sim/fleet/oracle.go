package fleet

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/placement"
	"github.com/otpd/otpd/internal/registry"
)

// truth is what has become of a shard.
type truth struct {
	memory      // the newest
	lost   bool // with a daemon, so that it may begin again from its rows
}

func (f *fleet) fail(format string, args ...any) {
	if f.problem == "" {
		f.problem = fmt.Sprintf(format, args...)
		f.note("%s", f.problem)
	}
}

// current reports whether the database would take the writes of a State.
func (f *fleet) current(shard int, s *state) bool {
	return s != nil && s.epoch >= f.db.shards[shard].Epoch
}

// judgeWrite: never do two owners both write, and an owner misses no change of the one before.
func (f *fleet) judgeWrite(p *process, shard int, s *state) {
	if !f.current(shard, s) {
		return
	}
	t := &f.shards[shard]
	if s.life != t.life || s.count != t.count+1 {
		f.fail("%s writes %v to shard %d after %v", p.name, s.memory, shard, t.memory)
	}
	t.memory = s.memory
}

// lose notes that a daemon has ended with what it had in memory.
func (f *fleet) lose(p *process) {
	for n, s := range p.states {
		if f.current(n, s) {
			f.shards[n].lost = true
		}
	}
}

// judgeRelease: a giver only forgets a shard that has arrived, or was entrusted to a daemon that has died.
func (f *fleet) judgeRelease(p *process, shard int, s *state) {
	if s.peer != nil && s.peer.declared && f.current(shard, s) {
		f.shards[shard].lost = true
	}
	f.note("%s forgets shard %d", p.name, shard)
}

// judgeClaim: a shard begins again from its rows only after the death of a daemon that had it. It returns what the new State has.
func (f *fleet) judgeClaim(p *process, shard int, saved *memory) memory {
	t := &f.shards[shard]
	if saved != nil {
		f.counts.Loaded++
		return *saved
	}
	for _, o := range f.daemons() {
		s := o.states[shard]
		if f.current(shard, s) && (o.declared || s.peer != nil && s.peer.declared) {
			t.lost = true
		}
	}
	if t.life != 0 && !t.lost {
		f.fail("%s begins shard %d again from its rows, although no daemon was lost with it", p.name, shard)
	}
	f.counts.Takeovers += min(int(t.life), 1)
	*t = truth{memory: memory{life: t.life + 1}}
	return t.memory
}

// disturbed reports whether a daemon has stood still since some time, or was cut off from another machine.
func (p *process) disturbed(since time.Duration) bool {
	now := p.f.now
	return p.stop.touches(since, now) || slices.ContainsFunc(p.machine.cuts, func(x period) bool { return x.touches(since, now) })
}

// inMajority reports whether a daemon has been one of a majority for a while, in which all reach each other and the database.
func (p *process) inMajority() bool {
	f, count := p.f, 0
	for _, o := range f.daemons() {
		since := f.now - 3*lease
		cut := p.machine.cuts[o.machine.index].touches(since, f.now)
		if !cut && !o.stop.touches(since, f.now) && !f.db.missed(o, since) && o.born < since && o.told == 0 && !o.declared || o == p {
			count++
		}
	}
	return 2*count > len(f.machines) && !p.stop.touches(f.now-3*lease, f.now) && !f.db.missed(p, f.now-3*lease)
}

// judgeChange: a living daemon is only declared dead if others have not reached it, and if the database lets them take over.
func (f *fleet) judgeChange(registrar *process, c registry.Change) {
	p := f.find(c.Record.Node)
	if c.Record.State != registry.Dead || p.declared {
		return
	}
	f.note("%s is declared dead by %s at %s", p.name, f.find(c.Record.By).name, registrar.name)
	f.buried = f.now
	if p.declared = true; p.placer == nil || p.gone || p.exited {
		return
	}
	f.counts.DeclaredDead++
	switch since := f.now - registry.Patience - second; {
	case !p.disturbed(f.now - 2*lease):
		f.fail("%s is declared dead, although the others reach it", p.name)
	case p.inMajority() && !slices.ContainsFunc(f.daemons(), func(o *process) bool { return o != registrar && registrar.reaches(o) }):
		f.fail("%s is declared dead by a daemon that is cut off from all others", p.name)
	case f.db.away.touches(since, since) && f.db.away.touches(f.now, f.now):
		f.fail("%s is declared dead while the database is away", p.name)
	}
}

// judgeFounding: a daemon only begins a new registry beside another that has not been able to report. It knows no AI process.
func (f *fleet) judgeFounding(p *process) {
	f.thin = max(f.thin, f.now)
	for _, o := range f.daemons() {
		if since := f.now - reportTime; o != p && !o.exited && !o.stop.touches(since, f.now) && !f.db.missed(o, since) {
			f.fail("%s begins a new registry beside %s", p.name, o.name)
		}
		o.declared = o.declared || o != p
	}
}

// judgeExit: a daemon ends only if it was told to, or has been replaced, or has nothing and is cut off. One that was told to loses a
// shard only if neither the database nor another daemon can take it. An AI process goes on as long as the daemons hear each other.
func (f *fleet) judgeExit(p *process, err error) {
	calm := f.troubled+4*lease < f.now
	if p.placer == nil {
		if calm && !f.thinned() {
			f.fail("%s ends although the daemons hear each other: %v", p.name, err)
		}
		return
	}
	var has, replaced bool
	for n, s := range p.states {
		has, replaced = has || f.current(n, s) && s.peer == nil, replaced || s != nil && !f.current(n, s)
	}
	switch {
	case replaced:
		f.counts.Deposed++
	case p.exited || p.declared:
	case errors.Is(err, placement.ErrUnsaved):
		f.counts.Unsaved++
		taker := slices.ContainsFunc(f.daemons(), func(o *process) bool { return o.offer.Shards && o.born < p.told })
		dead := f.buried+second > f.now || slices.ContainsFunc(p.daemonPeers(), func(q *peer) bool { return q.gone })
		if !f.db.missed(p, f.now-3*second) && !p.disturbed(p.told) && calm && !dead || taker && calm && !dead {
			f.fail("%s loses shards that could be kept: %v", p.name, err)
		}
	case has:
		f.fail("%s ends with a shard that nobody else has: %v", p.name, err)
	case err != nil && calm && p.born+2*second < f.now: // the next registrar may not have heard that it has joined
		f.fail("%s ends although the daemons hear each other: %v", p.name, err)
	}
}

// thinned reports whether half of the daemons or more have been dead at once lately, without being declared so.
func (f *fleet) thinned() bool { return f.thin+4*lease >= f.now }

// noteThinning is called when a daemon has ended.
func (f *fleet) noteThinning() {
	missing := 0
	for _, p := range f.all {
		if p.placer != nil && p.gone && !p.declared && !p.exited {
			missing++
		}
	}
	if missing >= len(f.daemons()) {
		f.thin = max(f.now, f.db.away.to) + 8*second // until the next one has started
	}
}

// judgeEnd: after a time without troubles one daemon leads, one has the database role, and each shard runs once.
func (f *fleet) judgeEnd() {
	var leaders, databases int
	hosts := make([]int, len(f.shards))
	for _, p := range f.daemons() {
		if p.keeper.Keeps() != 0 {
			leaders++
		}
		if p.database {
			databases++
		}
		for _, n := range p.holds() {
			if hosts[n]++; !f.current(n, p.states[n]) || p.states[n].stopped {
				f.fail("shard %d does not run at %s", n, p.name)
			}
		}
		if v := p.view(); len(v.Daemons) != len(f.machines) || !v.Complete || len(v.Vacant(len(f.shards))) > 0 {
			f.fail("in the end %s sees %+v", p.name, v)
		}
	}
	if leaders != 1 || databases != 1 || slices.Min(hosts) != 1 || slices.Max(hosts) != 1 {
		f.fail("in the end there are %d leaders and %d database roles, and the shards have %v hosts", leaders, databases, hosts)
	}
}
