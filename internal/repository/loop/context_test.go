package loop

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimeLeftDoesNotMixClocks(t *testing.T) {
	now := time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, deadline := range []time.Time{now.Add(time.Hour), time.Now().Add(time.Hour)} {
		ctx, cancel := context.WithDeadline(t.Context(), deadline)
		left, ok := TimeLeft(ctx, now)
		cancel()

		require.True(t, ok)
		require.InDelta(t, time.Hour, left, float64(time.Minute))
	}

	_, ok := TimeLeft(context.Background(), now)
	require.False(t, ok)
}
