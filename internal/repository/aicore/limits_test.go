package aicore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
)

func TestRatesOfSessionsThatHaveLeftAreForgotten(t *testing.T) {
	var l Limits
	slow := bucketKey{field: 1}
	require.True(t, l.take(slow, 0.001, 0))
	for i := range int64(100_000) {
		require.True(t, l.take(bucketKey{session: do.NewID(0, i, 1)}, 1, i*int64(time.Millisecond)))
	}
	require.LessOrEqual(t, len(l.buckets), 2*minSweep)
	require.False(t, l.take(slow, 0.001, int64(100*time.Second)), "a bucket that is not full stays")
}
