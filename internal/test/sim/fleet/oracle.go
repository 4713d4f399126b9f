package fleet

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/messagedirector/registry"
)

// truth is what has become of a shard.
type truth struct {
	heard *change // the last one that was released
	lost  bool    // with the daemons that had it, so that it may begin again from its rows
}

func (f *fleet) fail(format string, args ...any) {
	if f.problem == "" {
		f.problem = fmt.Sprintf(format, args...)
		f.note("%s", f.problem)
	}
}

// current reports whether no other State has taken the place of one.
func (f *fleet) current(shard int, s *state) bool {
	return s != nil && s.epoch >= f.db.shards[shard].Epoch && !s.replaced
}

// judgeRelease: two owners never both release, and nobody has heard what the next owner lacks. Only an owner whose shard has begun again
// from its rows goes unheard.
func (f *fleet) judgeRelease(p *process, shard int, s *state, c *change) {
	switch t := &f.shards[shard]; {
	case s.epoch < f.db.shards[shard].first:
	case c.has(t.heard):
		t.heard = c
	case !t.heard.has(c):
		f.fail("%s releases change %d of shard %d, which does not follow change %d of another owner", p.name, c.number, shard, t.heard.number)
	}
}

// judgeContest notes which daemon of a pair has won the row.
func (f *fleet) judgeContest(p *process, shard int, op placement.Op) {
	f.note("%s wins the row of shard %d", p.name, shard)
	if b := p.standbys[shard]; op == placement.TakeOver && b != nil {
		b.of.replaced = true
	} else if s := p.states[shard]; s != nil && s.standby != nil {
		s.standby.void, s.standby.barred, s.standby.dropped = true, true, true
		if f.counts.Dropped++; !s.at.gone && !s.at.declared && !s.at.estranged {
			f.counts.SlowDropped++
		}
	}
	f.reviewAfter(p)
}

// judgeAlone: an owner goes on alone only if its standby has not taken over, and never can.
func (f *fleet) judgeAlone(p *process, shard int, s *state) {
	if b := s.standby; s.replaced || b != nil && b.complete && !b.barred {
		f.fail("%s goes on with shard %d alone, although its standby may take over", p.name, shard)
	}
}

// judgeSlow: one cut or one stop, of any length, never makes an owner take its standby for slow.
func (f *fleet) judgeSlow(p *process, what string) {
	f.note("%s: %s", p.name, what)
	f.counts.Slow++
	f.banned, f.verdicts = f.now+30*second<<min(f.verdicts, 2), f.verdicts+1
	held := func(q *peer) bool {
		back := q.peer(p.id)
		return q.clogged.touches(f.now-4*second, f.now) || back != nil && back.clogged.touches(f.now-4*second, f.now)
	}
	stuck := func(s *state) bool { return s != nil && s.standby != nil && s.standby.stuck }
	if f.spaced && !slices.ContainsFunc(p.peers, held) && !slices.ContainsFunc(p.states, stuck) {
		f.fail("%s drops a standby that is not slow", p.name)
	}
}

// judgeResignation: a complete standby gives its copy up only if the owner has allowed it, or the row is lost.
func (f *fleet) judgeResignation(p *process, shard int) {
	b := p.standbys[shard]
	if b.complete && !b.void && b.row.Epoch == f.db.shards[shard].Epoch {
		f.fail("%s gives up its complete copy of shard %d", p.name, shard)
	}
	b.barred = true
}

// keepers returns the daemons that have all of a shard, may go on with it, and are members of the cluster.
func (f *fleet) keepers(shard int) []*process {
	return slices.DeleteFunc(f.daemons(), func(p *process) bool {
		s, b := p.states[shard], p.standbys[shard]
		owns := f.current(shard, s) && !s.yielded
		return p.gone || p.exited || p.declared || !owns && (b == nil || !b.complete || b.void || b.row.Epoch < f.db.shards[shard].first)
	})
}

// protects reports whether a daemon owns a shard, and a living standby of it is complete.
func (p *process) protects(shard int) bool {
	s := p.states[shard]
	return s != nil && s.waits && s.standby != nil && s.standby.complete && !s.standby.void && !s.standby.stuck && !s.at.gone && s.at.standbys[shard] == s.standby
}

// whole reports whether the cluster has recovered from all troubles.
func (f *fleet) whole() bool {
	all := f.daemons()
	for n := range f.shards {
		if !slices.ContainsFunc(all, func(p *process) bool { return p.protects(n) }) {
			return false
		}
	}
	return len(all) == len(f.machines) && f.troubled+lease < f.now && f.db.away.to < f.now && !slices.ContainsFunc(all, func(p *process) bool {
		return p.declared || p.told != 0 || p.born+2*lease > f.now
	})
}

// indispensable reports whether a shard would be lost with a daemon.
func (p *process) indispensable() bool {
	for n := range p.f.shards {
		if slices.Equal(p.f.keepers(n), []*process{p}) || p.states[n] != nil && p.states[n].yielded {
			return true
		}
	}
	return false
}

// review notes the shards that a failure has left without a keeper. Nothing else excuses the loss of one.
func (f *fleet) review() {
	for n := range f.shards {
		if f.db.shards[n].saved == nil && len(f.keepers(n)) == 0 {
			f.shards[n].lost = true
		}
	}
}

// reviewAfter is review after a step of daemons that do not know yet that one of them has failed.
func (f *fleet) reviewAfter(step ...*process) {
	if slices.ContainsFunc(step, func(p *process) bool { return p.gone || p.exited || p.declared }) {
		f.review()
	}
}

// judgeClaim: a shard begins again from its rows only if its owner and its complete standby have both failed, and never
// after one trouble alone. It returns what the new
// State has.
func (f *fleet) judgeClaim(p *process, shard int, saved *change) *change {
	t := &f.shards[shard]
	if saved != nil {
		if !saved.has(t.heard) {
			f.fail("%s loads a snapshot of shard %d that lacks change %d", p.name, shard, t.heard.number)
		}
		f.counts.Loaded++
		t.lost = false
		return saved
	}
	if t.heard != nil {
		f.counts.Takeovers++
		if !t.lost && !slices.ContainsFunc(f.daemons(), func(o *process) bool { return o.estranged }) || f.spaced {
			f.fail("%s begins shard %d again from its rows, although it was not lost", p.name, shard)
		}
	}
	for _, o := range f.keepers(shard) {
		if !p.declared && !o.estranged { // else it may not be seen
			f.fail("%s begins shard %d again from its rows, although %s has it", p.name, shard, o.name)
		}
	}
	*t = truth{heard: new(change)}
	return t.heard
}

// disturbed reports whether a daemon has stood still since some time, or was cut off from another machine.
func (p *process) disturbed(since time.Duration) bool {
	now := p.f.now
	return p.estranged || p.stop.touches(since, now) || slices.ContainsFunc(p.machine.cuts, func(x period) bool { return x.touches(since, now) })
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
	if p.declared = true; p.placer != nil {
		f.buried = f.now
	}
	if f.review(); p.placer == nil || p.gone || p.exited {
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
	f.review()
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
		has, replaced = has || f.current(n, s) && !s.yielded, replaced || s != nil && !f.current(n, s)
	}
	switch {
	case replaced:
		f.counts.Deposed++
	case p.exited || p.declared:
	case errors.Is(err, placement.ErrUnsaved):
		f.counts.Unsaved++
		taker := slices.ContainsFunc(f.daemons(), func(o *process) bool { return o.offer.Shards && o.born < p.told })
		dead := f.buried+second > f.now || slices.ContainsFunc(p.daemonPeers(), func(q *peer) bool { return q.gone })
		since := f.now - lease - second // a dead standby holds the shard up for an election and a lease after the database is back
		if !f.db.missed(p, since) && p.unanswered < f.now-3*second && !p.disturbed(p.told) && calm && !dead || taker && calm && !dead && !p.bereaved() {
			f.fail("%s loses shards that could be kept: %v", p.name, err)
		}
	case has:
		f.fail("%s ends with a shard that nobody else has: %v", p.name, err)
	case err != nil && calm && p.born+2*second < f.now: // the next registrar may not have heard that it has joined
		f.fail("%s ends although the daemons hear each other: %v", p.name, err)
	}
}

// bereaved reports whether the other daemon of one of its pairs has died. Then only the database lets a shard go on.
func (p *process) bereaved() bool {
	return slices.ContainsFunc(p.states, func(s *state) bool { return s != nil && s.standby != nil && s.at.gone }) ||
		slices.ContainsFunc(p.standbys, func(b *standby) bool { return b != nil && b.owner.gone })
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

// judgeRecovery: while one daemon cannot reach the database, the database role and the lead are with others.
func (f *fleet) judgeRecovery(lost *process) {
	others := slices.DeleteFunc(f.daemons(), func(p *process) bool { return p == lost })
	if lost.database || !slices.ContainsFunc(others, func(p *process) bool { return p.database }) {
		f.fail("%s has lost the database, and the database role is not with another daemon", lost.name)
	}
	if lost.keeper.Keeps() != 0 || !slices.ContainsFunc(others, func(p *process) bool { return p.keeper.Leads() != 0 }) {
		f.fail("%s has lost the database, and no other daemon leads", lost.name)
	}
}

// judgeStop: a daemon stops the database role if it ends, if another one has the role, too, or to give way.
func (f *fleet) judgeStop(p *process) {
	if p.told == 0 && !slices.ContainsFunc(p.daemonPeers(), func(q *peer) bool { return q.has.Database }) {
		f.counts.RolesGivenUp++
		f.judgeGivingWay(p, "the database role")
	}
}

// judgeGivingWay: a daemon gives way only if it has lost its own route. A database that is away for all moves nothing.
func (f *fleet) judgeGivingWay(p *process, what string) {
	since := f.now - placement.LostTime
	unheard := slices.ContainsFunc(p.peers, func(q *peer) bool { // its doubt may not have arrived
		back := q.peer(p.id)
		return back != nil && back.clogged.touches(since, f.now)
	})
	if !p.machine.noDB.touches(since, f.now) && (f.spaced && !unheard && !p.disturbed(since) || !f.db.missed(p, since)) {
		f.fail("%s gives up %s, although it reaches the database as well as the others", p.name, what)
	}
}

// judgeEnd: after a time without troubles one daemon leads, one has the database role, and each shard runs once and is protected.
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
			if s := p.states[n]; !p.protects(n) || s.last.number-f.shards[n].heard.number > 20 {
				f.fail("shard %d is not protected, or stands still: %+v", n, p.core.Protections())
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
