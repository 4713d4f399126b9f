package backoff

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPausesDoubleUpToTheLimit(t *testing.T) {
	for d, pauses := range map[Doubling][]time.Duration{
		{First: 10, Max: 50}:                 {10, 20, 40, 50, 50},
		{First: 10, Max: 41}:                 {10, 20, 40, 41},
		{First: 10, Max: 5}:                  {5, 5},
		{First: 1 << 61, Max: math.MaxInt64}: {1 << 61, 1 << 62, math.MaxInt64, math.MaxInt64},
	} {
		require.Zero(t, d.After(0))
		require.Equal(t, d.Max, d.After(math.MaxInt))

		var last time.Duration
		for i, want := range pauses {
			last = d.Next(last)
			require.Equal(t, want, last, d)
			require.Equal(t, want, d.After(i+1), d)
		}
	}
}
