package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestBeats simulates worlds whose agents hold output for the steps of a beat, while AIs, agents and States fail.
func TestBeats(t *testing.T) {
	var sum Counters
	for s := range uint64(6) {
		r, err := Run(s+1, Options{Beats: true})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -beats -seed %d", s+1)
		sum.Add(r.Counters)
	}
	require.Greater(t, sum.Beats, 20)
}
