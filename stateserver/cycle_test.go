package stateserver

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Most moves take a shortcut because their object has no children. So this test begins with a quiet world in which few objects have any,
// and asks for all links of one cycle at once, as single moves and in bundles. Exactly one of the requests has to be refused.
func TestRule29RequestsThatCloseACycle(t *testing.T) {
	inCycleRaces(t, func(r *cycleRace) {
		refusals := r.race(r.requests(false))
		require.Len(r.t, refusals, 1)
		require.Equal(r.t, wire.CodeCycle, refusals[0].Code, refusals[0].Text)
	})
}

// The same with objects that are created, that have a parent before, or that move twice. Then any request may be refused.
func TestRule29NoCycleWithDetours(t *testing.T) {
	inCycleRaces(t, func(r *cycleRace) {
		for _, id := range r.ids {
			if r.random.IntN(10) == 0 {
				r.done(id, &wire.DeleteRAM{Context: r.next(), DO: id})
			} else if r.random.IntN(10) == 0 {
				r.done(id, &wire.SetLocation{Context: r.next(), DO: id, Location: do.Location{Parent: r.oneOf(r.ids), Zone: 2}})
			}
		}
		r.race(r.requests(true))
	})
}

// cycleRace is a world in which requests race to make a cycle of parents. It fails as soon as there is one.
type cycleRace struct {
	*pairs
	random *rand.Rand // rapid prefers small numbers, and so the same few orders of messages
	asked  uint32
}

// cycleSchemas are without and with autodelete. With it, a parent has to hear of each object that comes, so there are fewer shortcuts.
func cycleSchemas(t *testing.T) []*do.Schema {
	return []*do.Schema{readSchema(t, "testdata/world.dc"), readSchema(t, "testdata/instances.dc")}
}

func inCycleRaces(t *testing.T, play func(*cycleRace)) {
	schemas := cycleSchemas(t)
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 29))
		for i := range 15 {
			r := &cycleRace{pairs: newPairs(t, schemas[i%3/2]), random: random}
			for _, id := range r.ids {
				r.done(id, &wire.Create{Context: r.next(), DO: id})
			}
			shuffle(random, r.ids)
			play(r)
		}
	})
}

func shuffle[T any](random *rand.Rand, list []T) {
	random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}

func (r *cycleRace) oneOf(ids []do.ID) do.ID { return ids[r.random.IntN(len(ids))] }

func (r *cycleRace) anyPartition() do.Partition {
	return do.Partition(1 + r.random.IntN(len(r.states)))
}

// next returns the context of the next request.
func (r *cycleRace) next() uint32 {
	r.asked++
	return r.asked
}

// done sends a request, and waits for its answer.
func (r *cycleRace) done(id do.ID, b wire.Body) {
	r.ask(id, b)
	r.answerAll(int(r.asked))
}

func moveOp(id, parent do.ID) wire.Op {
	return wire.Op{Kind: wire.OpMove, DO: id, Location: do.Location{Parent: parent, Zone: 1}}
}

// requests spreads the links of a cycle over a few requests.
func (r *cycleRace) requests(detours bool) [][]wire.Op {
	requests := make([][]wire.Op, 2+r.random.IntN(3))
	add := func(op wire.Op) {
		i := r.random.IntN(len(requests))
		requests[i] = append(requests[i], op)
	}
	ring := r.ids[:2+r.random.IntN(4)]
	for i, id := range ring {
		op := moveOp(id, ring[(i+1)%len(ring)])
		if r.states[id.Partition()-1].objects[id] == nil {
			op.Kind = wire.OpCreate
		} else if i > 1 && r.random.IntN(6) == 0 { // this link is there before
			r.done(id, &wire.SetLocation{Context: r.next(), DO: id, Location: op.Location})
			continue
		}
		if add(op); detours && r.random.IntN(3) == 0 {
			add(moveOp(id, r.oneOf(r.ids)))
		}
	}
	for _, id := range r.ids[len(ring):] { // they may be the first to come to a parent, or bring another State into a bundle
		if r.random.IntN(2) == 0 {
			add(moveOp(id, r.oneOf(ring)))
		}
	}
	return slices.DeleteFunc(requests, func(ops []wire.Op) bool { return len(ops) == 0 })
}

// request returns a message with some steps, and the object that it is for.
func (r *cycleRace) request(ops []wire.Op) (do.ID, wire.Body) {
	context := r.next()
	if op := ops[0]; len(ops) == 1 && r.random.IntN(4) > 0 {
		if op.Kind == wire.OpCreate {
			return op.DO, &wire.Create{Context: context, DO: op.DO, Location: op.Location}
		}
		return op.DO, &wire.SetLocation{Context: context, DO: op.DO, Location: op.Location}
	}
	if r.random.IntN(10) == 0 { // a long plan
		parent, partition := r.oneOf(r.ids), r.anyPartition()
		for i := range longPlan + 1 {
			ops = append(ops, wire.Op{Kind: wire.OpCreate, DO: do.NewID(partition, int64(1000+i), uint64(context)), Location: do.Location{Parent: parent}})
		}
	}
	shuffle(r.random, ops)
	if r.random.IntN(4) > 0 { // another State may have to vote
		ops = append(ops, wire.Op{Kind: wire.OpCreate, DO: do.NewID(r.anyPartition(), 999, uint64(context))})
	}
	return ops[0].DO, &wire.Bundle{Context: context, DO: ops[0].DO, Ops: ops}
}

// race sends all requests at once, and returns the refusals.
func (r *cycleRace) race(requests [][]wire.Op) (refusals []*wire.Failed) {
	r.pass(time.Minute) // no parent expects children any more
	r.answerAll(int(r.asked))
	first := r.asked + 1
	for _, ops := range requests {
		r.ask(r.request(ops))
	}

	// A slow link stays so for a while: in some cycles, several round trips have to pass one message.
	speeds := r.random.Perm(4 * 3) // from the tester and each State, to each State
	speed := func(link [2]int) int { return speeds[(link[0]-outside)*3+link[1]] }
	for steps := 0; len(r.order) > 0 || len(r.answers) < int(r.asked); steps++ {
		require.Less(r.t, steps, 20_000, "it goes on for ever")
		if len(r.order) == 0 { // in small steps, or bundles that are in each other's way would try again at the same time
			r.pass(time.Millisecond)
		}
		if i, j := r.random.IntN(len(speeds)), r.random.IntN(len(speeds)); r.random.IntN(4) == 0 {
			speeds[i], speeds[j] = speeds[j], speeds[i]
		}
		r.deliverOn(slices.MaxFunc(r.order, func(a, b [2]int) int { return speed(a) - speed(b) }))
		r.acyclic()
	}

	for c := first; c <= r.asked; c++ {
		require.Len(r.t, r.answers[c], 1, "answers to request %d", c)
		if f, ok := r.answers[c][0].(*wire.Failed); ok {
			refusals = append(refusals, f)
		}
	}
	return refusals
}

// The same as testdata/rule_029_cycle_shared_walk.txt, with so many objects that the plan is long.
func TestRule29LongPlanAndAMoveAfterTheVote(t *testing.T) {
	schemas := cycleSchemas(t)
	rapid.Check(t, func(t *rapid.T) {
		p := newPairs(t, rapid.SampledFrom(schemas).Draw(t, "schema"))
		a, b := p.ids[0], p.ids[1]
		p.ask(a, &wire.Create{Context: 1, DO: a})
		p.ask(b, &wire.Create{Context: 2, DO: b})
		p.answerAll(2)
		ops := []wire.Op{{Kind: wire.OpCreate, DO: p.ids[2]}}
		for i := range longPlan + 1 {
			ops = append(ops, wire.Op{Kind: wire.OpCreate, DO: do.NewID(1, int64(1000+i), 1), Location: do.Location{Parent: b}})
		}
		ops = slices.Insert(ops, rapid.IntRange(0, len(ops)).Draw(t, "step"), moveOp(a, b))
		p.ask(a, &wire.Bundle{Context: 3, DO: a, Ops: ops})
		p.deliver() // the first State has voted, and the third has not
		p.ask(b, &wire.SetLocation{Context: 4, DO: b, Location: do.Location{Parent: a}})
		for _, link := range [][2]int{{outside, 1}, {1, 0}, {0, 1}} {
			p.deliverOn(link)
		}
		require.IsType(t, &wire.Done{}, p.answers[4][0])

		p.answerAll(4)
		require.IsType(t, &wire.Failed{}, p.answers[3][0])
		require.Equal(t, wire.CodeCycle, p.answers[3][0].(*wire.Failed).Code)
	})
}
