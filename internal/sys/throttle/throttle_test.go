package throttle

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOneWarningInEachInterval(t *testing.T) {
	var l Limiter
	var allowed []time.Duration
	for _, since := range []time.Duration{0, 0, 9, 10, 19, 35, 44, 45} {
		if l.Allow(time.Time{}.Add(since), 10) {
			allowed = append(allowed, since)
		}
	}
	require.Equal(t, []time.Duration{0, 10, 35, 45}, allowed)
}

func TestSubjectsDoNotSilenceEachOther(t *testing.T) {
	var l Limiter
	now := time.Now()
	require.True(t, l.AllowAbout("disk", now, time.Minute))
	require.True(t, l.AllowAbout("network", now, time.Minute))
	require.False(t, l.AllowAbout("disk", now, time.Minute))
}
