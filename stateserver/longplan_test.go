package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A bundle with more than longPlan moves takes shortcuts. It must be refused exactly if doing its steps one after the other on a plain
// map of parents makes a cycle.
func TestLongPlanFindsEveryCycle(t *testing.T) {
	schema, err := do.ParseSchema([]byte(benchSchema))
	require.NoError(t, err)
	rapid.Check(t, func(t *rapid.T) {
		p := newPairs(t, schema)
		parents, asked := make(map[do.ID]do.ID), 0
		closes := func(id, parent do.ID) bool {
			for !parent.IsZero() && parent != id {
				parent = parents[parent]
			}
			return parent == id
		}
		for i, id := range p.ids {
			if i > 0 && rapid.Bool().Draw(t, "has a parent") {
				parents[id] = rapid.SampledFrom(p.ids[:i]).Draw(t, "parent")
			}
			asked++
			p.ask(id, &wire.Create{Context: uint32(asked), DO: id, Location: do.Location{Parent: parents[id]}})
			p.answerAll(asked)
		}

		movers := p.ids
		if rapid.Bool().Draw(t, "in one State") {
			movers = []do.ID{p.ids[0], p.ids[3], p.ids[6]}
		}
		b := &wire.Bundle{Context: 1000, DO: movers[0]}
		for i := range longPlan + 1 {
			at := do.Location{Parent: p.ids[i%2], Zone: 1}
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpCreate, DO: do.NewID(1, int64(1000+i), 1), Location: at})
		}
		cycle := false
		for n := rapid.IntRange(1, 8).Draw(t, "moves"); n > 0 && !cycle; n-- {
			id, parent := rapid.SampledFrom(movers).Draw(t, "mover"), p.draw("to")
			cycle = closes(id, parent)
			parents[id] = parent
			b.Ops = append(b.Ops, wire.Op{Kind: wire.OpMove, DO: id, Location: do.Location{Parent: parent, Zone: 2}})
		}
		p.ask(b.DO, b)
		p.answerAll(asked + 1)

		if cycle {
			require.IsType(t, &wire.Failed{}, p.answers[b.Context][0])
			require.Equal(t, wire.CodeCycle, p.answers[b.Context][0].(*wire.Failed).Code)
			return
		}
		require.IsType(t, &wire.Done{}, p.answers[b.Context][0])
		for _, id := range p.ids {
			require.Equal(t, parents[id], p.states[id.Partition()-1].objects[id].location().Parent)
		}
	})
}

// Walks follow each other, so one for each object would outlast the bundle's deadline.
func TestLongPlanWalksOnceForEachParent(t *testing.T) {
	schema, err := do.ParseSchema([]byte(benchSchema))
	require.NoError(t, err)
	rapid.Check(t, func(t *rapid.T) {
		p := newPairs(t, schema)
		root, states := p.ids[1], rapid.IntRange(1, 3).Draw(t, "States")
		p.ask(root, &wire.Create{Context: 1, DO: root})
		p.answerAll(1)
		create, move := &wire.Bundle{Context: 2}, &wire.Bundle{Context: 3}
		for i := range longPlan + 1 {
			partition := do.Partition(i%states + 1)
			id, child := do.NewID(partition, int64(1000+i), 1), do.NewID(partition, int64(1000+i), 2)
			create.Ops = append(create.Ops,
				wire.Op{Kind: wire.OpCreate, DO: id},
				wire.Op{Kind: wire.OpCreate, DO: child, Location: do.Location{Parent: id, Zone: 1}})
			move.Ops = append(move.Ops, wire.Op{Kind: wire.OpMove, DO: id, Location: do.Location{Parent: root, Zone: 1}})
		}
		for _, b := range []*wire.Bundle{create, move} {
			b.DO = b.Ops[0].DO
			p.ask(b.DO, b)
			p.answerAll(int(b.Context))
			require.IsType(t, &wire.Done{}, p.answers[b.Context][0])
		}
		require.Equal(t, 2, p.probes, "one announces the children, and one screens the parent")
	})
}
