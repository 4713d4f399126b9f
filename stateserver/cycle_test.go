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
// and asks for all links of one cycle at once, as single moves and in bundles. One of the requests has to be refused.
func TestRule29RequestsThatCloseACycle(t *testing.T) {
	// With autodelete, a parent has to hear of each object that comes, so there are fewer shortcuts.
	schemas := []*do.Schema{readSchema(t, "testdata/world.dc"), readSchema(t, "testdata/instances.dc")}
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 29)) // rapid prefers small numbers, and so the same few orders
		for range 30 {
			closeCycle(newPairs(t, schemas[random.IntN(3)/2]), random)
		}
	})
}

func closeCycle(p *pairs, random *rand.Rand) {
	for i, id := range p.ids {
		p.ask(id, &wire.Create{Context: uint32(i + 1), DO: id})
	}
	asked := len(p.ids)
	p.answerAll(asked)
	ids := slices.Clone(p.ids)
	random.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	length := 2 + random.IntN(4)
	ring, others := ids[:length], ids[length:]
	move := func(id, parent do.ID) wire.Op {
		return wire.Op{Kind: wire.OpMove, DO: id, Location: do.Location{Parent: parent, Zone: 1}}
	}

	requests := make([][]wire.Op, 2+random.IntN(3))
	for i, id := range ring {
		op, r := move(id, ring[(i+1)%length]), random.IntN(len(requests))
		if i > 1 && random.IntN(6) == 0 { // this link is there before
			asked++
			p.ask(id, &wire.SetLocation{Context: uint32(asked), DO: id, Location: op.Location})
			p.answerAll(asked)
			continue
		}
		requests[r] = append(requests[r], op)
	}
	for _, id := range others { // they may be the first to come to a parent, or bring another State into a bundle
		if r := random.IntN(2 * len(requests)); r < len(requests) {
			requests[r] = append(requests[r], move(id, ring[random.IntN(length)]))
		}
	}
	p.pass(time.Minute) // no parent expects children any more
	p.answerAll(asked)

	first := asked + 1
	for _, ops := range requests {
		if len(ops) == 0 {
			continue
		}
		asked++
		if len(ops) == 1 && random.IntN(4) > 0 {
			p.ask(ops[0].DO, &wire.SetLocation{Context: uint32(asked), DO: ops[0].DO, Location: ops[0].Location})
		} else {
			if random.IntN(10) == 0 { // a long plan
				parent, partition := ids[random.IntN(len(ids))], do.Partition(1+random.IntN(3))
				for i := range longPlan + 1 {
					ops = append(ops, wire.Op{Kind: wire.OpCreate, DO: do.NewID(partition, int64(1000+i), uint64(asked)), Location: do.Location{Parent: parent}})
				}
			}
			random.Shuffle(len(ops), func(i, j int) { ops[i], ops[j] = ops[j], ops[i] })
			if random.IntN(4) > 0 { // another State may have to vote
				ops = append(ops, wire.Op{Kind: wire.OpCreate, DO: do.NewID(do.Partition(1+random.IntN(3)), 999, uint64(asked))})
			}
			p.ask(ops[0].DO, &wire.Bundle{Context: uint32(asked), DO: ops[0].DO, Ops: ops})
		}
	}

	// A link that has become slow stays so for a while: some cycles need several round trips to pass one message.
	speeds := random.Perm(4 * 3) // from the tester and each State, to each State
	speed := func(link [2]int) int { return speeds[(link[0]-outside)*3+link[1]] }
	for steps := 0; len(p.order) > 0 || len(p.answers) < asked; steps++ {
		require.Less(p.t, steps, 20_000, "it goes on for ever")
		if len(p.order) == 0 { // in small steps, or bundles that are in each other's way would try again at the same time
			p.pass(time.Millisecond)
		}
		i, j := random.IntN(len(speeds)), random.IntN(len(speeds))
		if random.IntN(4) == 0 {
			speeds[i], speeds[j] = speeds[j], speeds[i]
		}
		p.deliverOn(slices.MaxFunc(p.order, func(a, b [2]int) int { return speed(a) - speed(b) }))
		p.acyclic()
	}

	refusals := 0
	for c := first; c <= asked; c++ {
		require.Len(p.t, p.answers[uint32(c)], 1, "answers to request %d", c)
		if f, ok := p.answers[uint32(c)][0].(*wire.Failed); ok {
			require.Equal(p.t, wire.CodeCycle, f.Code, "request %d: %s", c, f.Text)
			refusals++
		}
	}
	require.Equal(p.t, 1, refusals)
}

// The same as testdata/rule_029_cycle_shared_walk.txt, with so many objects that the plan is long.
func TestRule29LongPlanAndAMoveAfterTheVote(t *testing.T) {
	schemas := []*do.Schema{readSchema(t, "testdata/world.dc"), readSchema(t, "testdata/instances.dc")}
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
		ops = slices.Insert(ops, rapid.IntRange(0, len(ops)).Draw(t, "step"), wire.Op{Kind: wire.OpMove, DO: a, Location: do.Location{Parent: b}})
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
