package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// TestLane simulates clusters until sets in an AI's lane have met each other, a refusal, a change of AI and a failover.
func TestLane(t *testing.T) {
	tier.Integration(t)

	var sum Counters
	for s := *seed; min(sum.StepsInARow, sum.StepsInConflict, sum.StepsOfFormerAIs, sum.SetsInherited) == 0; s++ {
		require.Less(t, s, *seed+300, "one of them never happens")

		r, err := Run(s, Options{Shards: 2})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -shards 2 -seed %d", s)

		sum.Add(r.Counters)
		t.Logf("up to seed %d: %d steps in a row, %d in conflict, %d of former AIs; %d sets inherited",
			s, sum.StepsInARow, sum.StepsInConflict, sum.StepsOfFormerAIs, sum.SetsInherited)
	}
}
