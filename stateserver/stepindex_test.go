package stateserver

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestIndexesOfStepsAgreeWithASearch(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	kinds := []wire.OpKind{wire.OpSet, wire.OpMove, wire.OpCreate, wire.OpDelete}
	step := func() wire.Op {
		return wire.Op{Kind: kinds[random.IntN(len(kinds))], DO: do.WellKnown(1 + random.Uint64N(6))}
	}

	for n := range 3 * fewSteps {
		ops := make([]wire.Op, n)
		for i := range ops {
			ops[i] = step()
		}

		var index stepIndex
		for i, life := range livesBefore(nil, ops, stepsBefore(nil, ops)) {
			want := i - 1
			for want >= 0 && (ops[want].DO != ops[i].DO || !slices.Contains(kinds[2:], ops[want].Kind)) {
				want--
			}
			require.EqualValues(t, want, life)

			sought := step()
			want = slices.IndexFunc(ops, func(op wire.Op) bool { return op.Kind == sought.Kind && op.DO == sought.DO })
			require.Equal(t, want, index.find(ops, sought.Kind, sought.DO))
		}
	}
}

func TestParentOfALeafHearsWhatItNeedsOfALongPlan(t *testing.T) {
	hall, yard, cart := do.WellKnown(1), do.WellKnown(2), do.WellKnown(3)
	p := pendingMove{moves: []planned{
		{id: do.WellKnown(10), parent: hall},
		{id: do.WellKnown(11), parent: hall},
		{id: do.WellKnown(12), parent: cart},
		{id: cart, parent: yard},
		{id: do.WellKnown(13), parent: cart},
		{id: do.WellKnown(14), parent: hall},
	}}
	p.startWalks()
	planFor := func(i int, limits bool) []wire.PlannedMove {
		return newLongWalks(p.moves).planForLeaf(&wire.Probe{At: p.moves[i].parent, Plan: p.plan[:i]}, limits)
	}

	require.Empty(t, planFor(2, false), "its parent moves later")
	require.Equal(t, p.plan[3:4], planFor(4, false), "its parent has moved")
	require.Empty(t, planFor(5, false))

	require.Empty(t, planFor(1, true), "nothing has left the hall")
	require.Equal(t, p.plan[:2], planFor(2, true), "these may have left the cart")
	require.Equal(t, p.plan[:5], planFor(5, true))
}
