package fleet

import (
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon/placement"
	"github.com/otpd/otpd/internal/rules/knowledge"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// releases are those that a daemon may start with. The second has only a later commit than the first, and the last one
// is from a branch without the third's class.
var releases = []placement.Program{
	{Rank: "a", Knows: knowledge.Classes{"Street": 2, "Shop": 2}},
	{Rank: "b", Knows: knowledge.Classes{"Street": 2, "Shop": 2}},
	{Rank: "c", Knows: knowledge.Classes{"Street": 2, "Shop": 3, "Lantern": 1}},
	{Rank: "d", Knows: knowledge.Classes{"Street": 2, "Shop": 3, "Dragon": 5}},
}

// RoleCounts say what runs with a game have met.
type RoleCounts struct {
	Moves, MovesToOlder, FailedMoves, FailedStarts, Recoveries, Inherited, Unknowing int
}

// game is what all daemons of a fleet run, with spread_roles. A real State gives out its roles. That State stands for
// the one of shard 0: it can be reached while the shard's owner can, but survives the loss of the shard.
type game struct {
	f        *fleet
	roles    []*role
	releases int // how many of them are in use
	state    *stateserver.State
	turns    []*turn       // that the State may know
	number   uint64        // of the last turn
	outage   period        // in which no role starts anywhere
	failed   time.Duration // when a start last failed
	counts   *RoleCounts
}

type role struct {
	name, class string // it runs objects of that class
	channel     do.Channel
	restartable bool
	brokenAt    *machine // where it never starts; nil: nowhere

	// For the oracle.
	served time.Duration              // when it was last seen running
	left   map[*process]time.Duration // when it was moved away from each daemon
}

// hosted is one role in one daemon.
type hosted struct {
	*role
	p        *process
	turn     *turn // nil: it pauses, or has ended
	requests int

	// For the oracle, since it has last started.
	failures, failedMoves int
	failed                time.Duration
	pulled                bool // the role is being moved here
}

// turn is one run of a hosted role, from its first request on.
type turn struct {
	of            *hosted
	process       do.Channel
	queued        time.Duration // when the State first heard of it; 0: not yet
	holds, serves bool
	over          bool // its post-remove is due
}

// RunRoles is Run for daemons that spread the roles of a game.
func RunRoles(seed uint64, counts *RoleCounts) error {
	return run(seed, new(Counts), func(f *fleet) {
		f.game = newGame(f, counts)
		if f.chance(75) {
			f.after(3*second, f.disturb)
		}
	})
}

func newGame(f *fleet, counts *RoleCounts) *game {
	g := &game{f: f, counts: counts, releases: []int{1, 2, 3, 3, 3, 4, 4}[f.rand.IntN(7)]}
	for i := range 1 + f.rand.IntN(9) {
		g.roles = append(g.roles, &role{
			name: fmt.Sprint("map", i), class: []string{"Street", "Street", "Shop", "Lantern"}[f.rand.IntN(4)],
			channel: do.AI(do.WellKnown(uint64(1+i) << 16)), restartable: f.chance(90),
			left: map[*process]time.Duration{},
		})
	}

	if f.chance(50) {
		g.outage.from = f.within([]time.Duration{10 * second, playTime}[f.rand.IntN(2)])
		g.outage.to = min(g.outage.from+f.within(playTime), playTime)
	}
	if m, share := f.machines[f.rand.IntN(len(f.machines))], 50+50*f.rand.IntN(2); f.chance(25) {
		for _, r := range g.roles {
			if f.chance(share) {
				r.brokenAt = m
			}
		}
		f.until = 5 * time.Minute
	}

	var err error
	g.state, err = stateserver.New(stateserver.Config{
		Instance: do.WellKnown(1), Partitions: []do.Partition{0}, Epoch: 1,
	})
	if err != nil {
		f.fail("%v", err)
	}
	f.after(0, g.postRemoves)
	f.after(playTime+restTime/2, g.judgeEnd)
	return g
}

// owner returns the daemon at which shard 0 runs, or nil.
func (g *game) owner() *process {
	for _, p := range g.f.daemons() {
		if s := p.states[0]; g.f.current(0, s) && !s.stopped && !p.stands() {
			return p
		}
	}
	return nil
}

// postRemoves keeps telling the State which processes have ended.
func (g *game) postRemoves() {
	g.f.after(100*ms, g.postRemoves)
	owner := g.owner()
	if owner == nil {
		return
	}

	for _, t := range slices.Clone(g.turns) {
		if h := t.of; !t.ended() && owner.hasDropped(h.p) {
			h.stop()
			h.p.later(second, h.join) // the verdict may be lost with the only daemon that knows it
		}
		if t.ended() {
			g.turns = slices.DeleteFunc(g.turns, func(o *turn) bool { return o == t })
			g.step(t, &wire.LeaveRole{Role: t.of.channel, Grace: -1})
		}
	}
}

func (t *turn) ended() bool { return t.over || t.of.p.gone }

func (p *process) hasDropped(o *process) bool {
	q := p.peer(o.id)
	return o.declared && o != p && (q == nil || !q.living())
}

func (g *game) step(from *turn, b wire.Body) {
	var out wire.Outbox
	for _, m := range []wire.Message{{Body: &wire.Tick{Unix: int64(g.f.now)}}, {From: from.process, Body: b}} {
		if err := g.state.Step(m, &out); err != nil {
			g.f.fail("the State refuses %v: %v", m.Body, err)
		}
	}

	for _, m := range out.Messages {
		i := slices.IndexFunc(g.turns, func(t *turn) bool { return slices.Contains(m.To, t.process) })
		if _, given := m.Body.(*wire.Done); given && i >= 0 && !g.turns[i].ended() {
			g.judgeHolder(g.turns[i])
			g.turns[i].start()
		}
	}
}

// join begins to ask for the role.
func (h *hosted) join() {
	g := h.p.f.game
	if h.p.told != 0 {
		return
	}

	g.number++
	h.turn = &turn{of: h, process: do.AI(do.WellKnown(g.number))}
	g.turns = append(g.turns, h.turn)
	h.turn.ask()
}

func (t *turn) ask() {
	h, p := t.of, t.of.p
	if t.holds || t.ended() {
		return
	}
	p.later(second, t.ask)
	h.requests++

	near := placement.Elsewhere
	if p.states[0] != nil {
		near = placement.AtOwner
	} else if p.standbys[0] != nil {
		near = placement.AtStandby
	}
	rank := p.spread.bidder.Rank(p.clock(), h.name, p.spread.release.Rank, near)

	if owner := p.f.game.owner(); owner != nil && p.reaches(owner) && !owner.hasDropped(p) {
		if t.queued == 0 {
			t.queued = p.f.now
		}
		p.f.game.step(t, &wire.TakeRole{Context: 1, Role: h.channel, Rank: rank})
	}
}

// start runs the game's Start, which takes a while.
func (t *turn) start() {
	h, p, f := t.of, t.of.p, t.of.p.f
	t.holds = true
	p.spread.tell()

	p.later(f.within(second), func() {
		if t.over {
			return
		}
		if h.brokenAt != p.machine && !f.game.outage.touches(f.now, f.now) {
			t.serves = true
			f.game.noteStart(h)
			p.spread.bidder.Started(h.name)
			return
		}

		f.game.noteFailure(h)
		h.stop()
		if pause, again := p.spread.bidder.Failed(p.clock(), h.name, h.restartable); again {
			p.later(pause, h.join)
		}
	})
}

func (h *hosted) stop() {
	if h.turn != nil {
		h.turn.over = true
		h.turn = nil
		h.p.spread.tell()
	}
}

func (h *hosted) holds() bool { return h.turn != nil && h.turn.holds }

func (h *hosted) serves() bool { return h.turn != nil && h.turn.serves }
