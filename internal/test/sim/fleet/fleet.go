package fleet

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/sys/agenda"
	"github.com/otpd/otpd/messagedirector/registry"
)

const (
	ms     = time.Millisecond
	second = time.Second

	lease      = 3 * second
	reportTime = 2500 * ms
	endTime    = 8 * second
	// recoveryTime is the promise: after one fault the cluster works again within this time.
	recoveryTime = 10 * second
	playTime     = 60 * second
	restTime     = 40 * second // without troubles, before the end is judged
)

// Counts say what runs have met.
type Counts struct {
	Handovers, HandoversWithoutDatabase, Resumed, Saved, Loaded, Unsaved int
	Failovers, Dropped, Outrun, ResignedWithoutDatabase, LateRows        int
	Elections, Deputies, DeclaredDead, Takeovers, Deposed                int
	Slow, SlowDropped, ResignedInContest                                 int
	RoutesLost, RolesGivenUp, Abdications, Reprieves                     int
}

// fleet is one simulated cluster.
type fleet struct {
	now     time.Duration
	events  agenda.List[*event]
	rand    *rand.Rand
	rough   bool // links are cut and daemons stand still while the database is there, too
	spaced  bool // each trouble waits until the cluster is whole again, so no shard may be lost
	rejects bool // a cut is a firewall that refuses connections
	resets  bool // a cut closes the open connections at once

	machines []*machine
	ais      []*process
	all      []*process // that ever ran
	db       database
	shards   []truth
	game     *game         // nil: the daemons run none
	until    time.Duration // the earliest end of the run

	last     time.Duration // when the last trouble began
	troubled time.Duration // until when the last cut or stop lasts
	alone    time.Duration // until when no other trouble begins
	buried   time.Duration // when a daemon was last declared dead
	thin     time.Duration // until when half of the daemons or more were dead
	banned   time.Duration // until when a daemon may be passed over as a standby
	verdicts int           // that a standby is too slow
	downtime time.Duration // the longest time for which a machine is without a daemon
	counts   *Counts
	trace    []string
	problem  string
}

type event struct {
	agenda.Entry
	do func()
}

// machine is where one daemon after the other runs.
type machine struct {
	index  int
	state  bool // its daemons have this role
	daemon *process
	// The last cuts of its way to each other machine, and to the database.
	cuts []period
	noDB period
}

type period struct{ from, to time.Duration }

// touches reports whether the period has lasted at some time between two others.
func (p period) touches(from, to time.Duration) bool { return p.from <= to && from < p.to }

// Run simulates one cluster, and adds what it has met to counts. The error has the end of the trace.
func Run(seed uint64, counts *Counts) error {
	return run(seed, counts, func(f *fleet) { f.after(3*second, f.disturb) })
}

// run calls troubles before the first daemon starts.
func run(seed uint64, counts *Counts, troubles func(*fleet)) error {
	f := &fleet{rand: rand.New(rand.NewPCG(seed, 0x666c6565)), counts: counts, downtime: 8 * second}
	f.rough, f.shards = f.chance(50), make([]truth, 1+f.rand.IntN(2)*f.rand.IntN(5))
	f.spaced = f.rough && f.chance(50)
	f.rejects, f.resets, f.db.shards = f.chance(30), f.chance(30), make([]row, len(f.shards))
	for i, n := 0, 2+f.rand.IntN(4); i < n; i++ {
		f.machines = append(f.machines, &machine{index: i, state: i < 2 || f.chance(80), cuts: make([]period, n)})
		f.boot(f.machines[i], f.within(second), false)
	}
	f.ais = make([]*process, 2)
	for i := range f.ais {
		f.startAI(i)
	}
	troubles(f)
	for f.problem == "" && f.now < max(playTime+restTime, f.banned+10*second, f.until) {
		e := f.events.First()
		f.events.Remove(e)
		f.now = time.Duration(f.events.At(e))
		e.do()
	}
	if f.judgeEnd(); f.problem == "" {
		return nil
	}
	return fmt.Errorf("%s\nfleet: seed %d: %s", strings.Join(f.trace[max(0, len(f.trace)-80):], "\n"), seed, f.problem)
}

func (f *fleet) after(d time.Duration, do func()) { f.events.Add(int64(f.now+d), &event{do: do}) }

func (f *fleet) within(d time.Duration) time.Duration { return time.Duration(f.rand.Int64N(int64(d))) }

func (f *fleet) chance(percent int) bool { return f.rand.IntN(100) < percent }

// delay is that of a message, or of a piece of work.
func (f *fleet) delay() time.Duration {
	if f.chance(95) {
		return f.within(3 * ms)
	}
	return f.within(150 * ms)
}

func (f *fleet) note(format string, args ...any) {
	f.trace = append(f.trace, fmt.Sprintf("%8.3f ", f.now.Seconds())+fmt.Sprintf(format, args...))
}

// daemons returns those that run.
func (f *fleet) daemons() (all []*process) {
	for _, m := range f.machines {
		if m.daemon != nil {
			all = append(all, m.daemon)
		}
	}
	return all
}

func (f *fleet) find(id do.ID) *process {
	return f.all[slices.IndexFunc(f.all, func(p *process) bool { return p.id == id })]
}

// disturb causes one trouble after the other.
func (f *fleet) disturb() {
	if f.now > playTime {
		return
	}
	f.after(f.within([]time.Duration{200 * ms, 3 * second, 12 * second}[f.rand.IntN(3)]), f.disturb)
	all := f.daemons()
	if len(all) == 0 || f.now <= f.alone || f.spaced && (!f.whole() || f.now < f.last+lease) {
		return
	}
	p, lasts := all[f.rand.IntN(len(all))], period{f.now, f.now + f.within(10*second)}
	if i := slices.IndexFunc(all, func(p *process) bool { return p.keeper.Keeps() != 0 }); i >= 0 && f.chance(30) {
		p = all[i]
	}
	if f.chance(15) && f.whole() {
		f.loseRoute()
		return
	}
	if f.last = f.now; f.spaced && f.chance(25) { // and the database at the same time
		f.outage()
	}
	may := f.rough || f.db.away.to > lasts.to && f.db.away.from <= f.now
	switch n := f.rand.IntN(24); {
	case n >= 20:
		f.slowDown(p)
	case n < 3 && f.db.away.to < f.now:
		f.outage()
	case n < 7:
		p.end()
	case n < 8 && !f.spaced:
		f.troubled = max(f.troubled, f.now+300*ms) // the cluster is not whole, although no daemon has been told yet
		for _, p := range all {
			f.after(f.within(300*ms), p.end)
		}
	case n < 11 && (f.rough || !p.indispensable()):
		f.note("%s is killed", p.name)
		p.die()
	case n < 12 && f.chance(50):
		p.later(0, func() { p.breakStandby(f.rand.IntN(len(f.shards))) })
	case n < 13 && f.rough && !f.spaced && f.chance(60):
		f.estrange(p)
	case n < 13:
		m := &placement.Move{Shard: f.rand.IntN(len(f.shards)), To: all[f.rand.IntN(len(all))].id}
		p.later(0, func() { p.place(m) })
	case n < 16 && may && p.stop.to < f.now:
		f.note("%s stands still until %v", p.name, lasts.to)
		p.stop, f.troubled = lasts, max(f.troubled, lasts.to)
	case n < 20 && may:
		f.cut(p.machine, lasts)
	}
}

// interrupt sometimes causes a trouble just when one daemon of a pair has sent an order to the other.
func (f *fleet) interrupt(pair ...*process) {
	if !f.rough || f.spaced || f.now > playTime || f.now <= f.alone || !f.chance(3) {
		return
	}
	p := pair[f.rand.IntN(2)]
	f.after(f.within(4*ms), func() {
		if p.gone {
			return
		}
		if f.chance(50) {
			f.cut(p.machine, period{f.now, f.now + f.within(10*second)})
			return
		}
		f.note("%s is killed", p.name)
		p.die()
	})
}

// estrange has an owner and its standby drop each other at about the same time, as when their queues overflow. Both contest the row.
func (f *fleet) estrange(p *process) {
	for _, s := range p.states {
		if s == nil || s.standby == nil {
			continue
		}
		f.note("%s and %s drop each other", p.name, s.at.name)
		f.troubled = max(f.troubled, f.now+second)
		for _, ends := range [][2]*process{{p, s.at}, {s.at, p}} {
			ends[0].estranged = true
			ends[0].later(f.within(50*ms), func() { ends[0].seen(registry.Record{Node: ends[1].id, State: registry.Dead}) })
		}
		return
	}
}

// slowDown has the standby of one of a daemon's shards stand still for good, or holds up all packets to its daemon. Heartbeats go on.
func (f *fleet) slowDown(p *process) {
	i := slices.IndexFunc(p.states, func(s *state) bool { return s != nil && s.standby != nil })
	if i < 0 || !f.rough {
		return
	}
	s := p.states[i]
	lasts := period{f.now, f.now + 3*second + f.within(14*second)}
	if q := p.peer(s.at.id); f.chance(65) && q.clogged.to < f.now {
		f.note("packets from %s to %s are held up until %v", p.name, q.name, lasts.to)
		if q.clogged = lasts; f.chance(50) && f.db.away.to < f.now {
			f.outage()
			f.db.away.to = max(f.db.away.to, lasts.to)
		}
	} else {
		f.note("a standby of %s at %s is stuck", p.name, q.name)
		s.standby.stuck = true
	}
	f.troubled = max(f.troubled, lasts.to, f.now+6*second)
}

// loseRoute cuts one machine off from the database alone, mostly the one with the database role.
func (f *fleet) loseRoute() {
	all := f.daemons()
	p := all[f.rand.IntN(len(all))]
	if i := slices.IndexFunc(all, func(p *process) bool { return p.database }); i >= 0 && f.chance(70) {
		p = all[i]
	}
	began := f.now
	f.counts.RoutesLost++
	p.machine.noDB = period{began, began + recoveryTime + second + f.within(5*second)}
	f.note("machine %d loses its route to the database until %v", p.machine.index, p.machine.noDB.to)
	f.last, f.troubled, f.alone = began, max(f.troubled, p.machine.noDB.to), began+recoveryTime
	f.after(recoveryTime, func() { f.judgeRecovery(p) })
}

func (f *fleet) outage() {
	f.db.away = period{f.now, f.now + f.within(20*second)}
	f.note("the database is away until %v", f.db.away.to)
}

// cut cuts a machine off from one other or from all, and perhaps from the database. If it is only deaf, it is heard until its connections close.
func (f *fleet) cut(m *machine, lasts period) {
	f.troubled = max(f.troubled, lasts.to)
	unheard := lasts
	if !f.resets && f.chance(30) {
		unheard.from = min(lasts.from+pingTime, lasts.to)
		f.note("machine %d is heard until %v", m.index, unheard.from)
	}
	others := f.machines
	if i := f.rand.IntN(len(others)); f.chance(30) {
		others = others[i : i+1]
	}
	for _, o := range others {
		if o != m && m.cuts[o.index].to < f.now {
			f.note("machines %d and %d are cut until %v", m.index, o.index, lasts.to)
			m.cuts[o.index], o.cuts[m.index] = unheard, lasts
		}
	}
	if f.chance(50) && m.noDB.to < f.now {
		f.note("machine %d is cut from the database until %v", m.index, lasts.to)
		m.noDB = lasts
	}
}
