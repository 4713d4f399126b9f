package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCrowds simulates worlds with small values, detail and budgets, while datagrams are lost and processes fail.
func TestCrowds(t *testing.T) {
	var sum Counters
	for s := range uint64(12) {
		beats := s%4 == 0
		r, err := Run(s+1, Options{Crowds: true, Beats: beats})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -crowds -beats=%v -seed %d", beats, s+1)
		sum.Add(r.Counters)
	}

	t.Logf("%d on streams, %d in datagrams, %d waits", sum.SmallValues, sum.SmallDatagrams, sum.OverBudget)
	require.Positive(t, sum.SmallValues)
	require.Positive(t, sum.SmallDatagrams)
	require.Positive(t, sum.OverBudget)
}
