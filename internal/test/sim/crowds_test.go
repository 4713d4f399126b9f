package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestCrowds simulates worlds with small values, detail and budgets, while datagrams are lost and processes fail.
func TestCrowds(t *testing.T) {
	var sum Counters
	for s := range uint64(20) {
		opts := Options{Crowds: true, Beats: s%4 == 0, Secrets: s%3 == 0}
		r, err := Run(s+1, opts)
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -crowds -beats=%v -secrets=%v -seed %d",
			opts.Beats, opts.Secrets, s+1)
		sum.Add(r.Counters)
	}

	t.Logf("%d on streams, %d in datagrams, %d waits", sum.SmallValues, sum.SmallDatagrams, sum.OverBudget)
	require.Greater(t, sum.SmallValues, 100)
	require.Greater(t, sum.SmallDatagrams, 100)
	require.Positive(t, sum.OverBudget)
	require.Positive(t, sum.Intervals)
}
