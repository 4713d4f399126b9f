package chaos

import (
	"math/rand/v2"
	"slices"
	"time"
)

// step is a part of a plan. It has all of its random choices, so it means the same when other steps are left out.
// Shrinking sets its members to zero.
type step struct {
	Event *event        // nil: only time passes
	Twice bool          // the action is a double click
	Pause time.Duration // before the next step
}

// event is a player's action or a fault.
type event struct {
	action string // empty for a fault
	fault  fault
	player int
	role   int
	length time.Duration // of a fault
	seed   uint64        // of Player.Rand, or for the choice of a message
}

// actionsPerLogout makes logouts more frequent than other faults.
const actionsPerLogout = 30

// leaps are the jumps of the clock in each plan.
var leaps = []fault{
	leapToMidnight, leapToMidnight, leapToMidnight, leapToMessage, leapToMessage, leapToMessage, leapDays,
}

// planner makes the plan of one world.
type planner struct {
	cfg  *config
	rand *rand.Rand
}

// newPlan returns the steps of a seed: cfg.Steps actions, and between them each kind of fault.
func newPlan(cfg *config, seed uint64) []step {
	p := planner{cfg, rand.New(rand.NewPCG(seed, 3))}

	var steps []step
	player := 0
	for range cfg.Steps {
		if p.rand.IntN(3) > 0 { // many actions need an earlier one by the same player
			player = p.rand.IntN(cfg.Players)
		}
		steps = append(steps, p.action(player))
	}

	for f := range faultCount {
		if !slices.Contains(leaps, f) {
			steps = p.insert(steps, f)
		}
	}
	for range cfg.Steps / actionsPerLogout {
		steps = p.insert(steps, []fault{logout, reconnect}[p.rand.IntN(2)])
	}
	for _, f := range leaps {
		steps = p.insertLeap(steps, f)
	}

	if cfg.keepsAccounts {
		return slices.DeleteFunc(steps, step.isDeletion)
	}
	return steps
}

func (p planner) action(player int) step {
	e := &event{
		action: p.cfg.actionNames[p.rand.IntN(len(p.cfg.actionNames))],
		player: player,
		seed:   p.rand.Uint64(),
	}
	return step{Event: e, Twice: p.rand.IntN(5) == 0, Pause: p.pause()}
}

// pause is mostly shorter than a transaction, so that the next step meets this one under way.
func (p planner) pause() time.Duration {
	if p.rand.IntN(4) == 0 {
		return p.between(0, time.Second)
	}
	return p.between(0, 20*time.Millisecond)
}

// insert adds a fault at a random place.
func (p planner) insert(steps []step, f fault) []step {
	e := &event{
		fault:  f,
		player: p.rand.IntN(p.cfg.Players),
		role:   p.rand.IntN(len(p.cfg.roleNames)),
		length: p.length(f),
	}
	at := 1 + p.rand.IntN(len(steps))
	steps = slices.Insert(steps, at, step{Event: e, Pause: p.pause()})

	// A few steps meet an outage. The others wait for its end, or it would refuse most of the plan.
	if f == killGame || f == stallDatabase {
		at = min(at+1+p.rand.IntN(8), len(steps))
		steps = slices.Insert(steps, at, step{Pause: e.length})
	}
	return steps
}

// insertLeap adds a jump of the clock just before a random action.
func (p planner) insertLeap(steps []step, f fault) []step {
	at := p.rand.IntN(len(steps))
	for steps[at].Event == nil || steps[at].Event.action == "" {
		at = (at + 1) % len(steps)
	}

	e := &event{fault: f, player: steps[at].Event.player, length: p.length(f), seed: p.rand.Uint64()}
	return slices.Insert(steps, at, step{Event: e})
}

func (p planner) length(f fault) time.Duration {
	switch f {
	case slowPlayer, slowGame, slowDatabase:
		return p.between(time.Second, 10*time.Second)
	case emptyWorld:
		return p.cfg.linger + p.between(0, 10*time.Second)
	case killGame, stallDatabase:
		if p.rand.IntN(2) == 0 {
			return p.between(0, 2*time.Second)
		}
		return p.between(2*time.Second, 45*time.Second) // up to beyond the timeout of calls and the grace of roles
	case maintenance, powerCut:
		return p.between(0, p.cfg.Downtime)
	case leapToMidnight, leapToMessage:
		return p.pause()
	case leapDays:
		return p.between(day, longestLeap)
	default:
		return 0
	}
}

func (p planner) between(low, high time.Duration) time.Duration {
	return (low + time.Duration(p.rand.Int64N(int64(high-low)))).Truncate(time.Millisecond)
}
