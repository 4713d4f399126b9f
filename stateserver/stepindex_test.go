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
