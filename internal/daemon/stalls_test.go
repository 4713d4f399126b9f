package daemon

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon/placement"
)

func TestOnlyASlowStandbyIsBlamed(t *testing.T) {
	const ms, period = time.Millisecond, 2 * time.Second
	for name, c := range map[string]struct {
		silent func(now time.Duration) time.Duration // below 0: the owner does not run
		slow   bool
	}{
		"it is 40 ms away":  {silent: func(now time.Duration) time.Duration { return now % (100 * ms) / 2 }},
		"it is 400 ms away": {silent: func(now time.Duration) time.Duration { return 300*ms + now%(100*ms) }, slow: true},
		"it has died":       {silent: func(now time.Duration) time.Duration { return now }},
		"it stalls once": {silent: func(now time.Duration) time.Duration {
			return max(0, now-50*time.Second) % (4 * time.Second) * (1 - now/(54*time.Second))
		}},
		"it stutters": {silent: func(now time.Duration) time.Duration { return max(0, now%period-1200*ms) }, slow: true},
		"the owner stutters": {silent: func(now time.Duration) time.Duration {
			switch at := now % period; {
			case at > 1200*ms:
				return -1
			case at <= placement.TickEvery: // the acknowledgement is still in the socket
				return 800*ms + at
			}
			return 0
		}},
	} {
		var d delay
		blamed := false
		for now := placement.TickEvery; now < time.Minute; now += placement.TickEvery {
			if silent := c.silent(now); silent >= 0 {
				d.sample(now, silent)
			}
			blamed = blamed || d.sum.Count > 0
		}
		require.Equal(t, c.slow, blamed, name)
	}
}
