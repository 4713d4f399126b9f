package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestEarly simulates worlds in which players use their avatars while their logins run, and fail.
func TestEarly(t *testing.T) {
	var sum Counters
	for s := range uint64(12) {
		r, err := Run(s+1, Options{Early: true})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -early -seed %d", s+1)
		sum.Add(r.Counters)
	}

	require.Greater(t, sum.Early, 100)
}
