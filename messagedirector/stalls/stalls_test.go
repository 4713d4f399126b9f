package stalls

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyRepeatedStallsAreAStutter(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		length, every time.Duration
		from          int // the stall from which on it is a stutter; 0: none
	}{
		"800 ms every 2 s":       {800 * ms, 2 * time.Second, 3},
		"300 ms every second":    {300 * ms, time.Second, 7},
		"300 ms every 10 s":      {300 * ms, 10 * time.Second, 0},
		"suspended now and then": {time.Minute, 2 * time.Minute, 0},
	} {
		var w Window
		var now time.Duration
		for i := 1; i <= 100; i++ {
			now += c.every
			w.Add(now, c.length)
			require.Equal(t, c.from != 0 && i >= c.from, w.Stutter(now) != Sum{}, "%s: stall %d", name, i)
		}
		if c.from != 0 {
			require.Equal(t, Sum{2, 2 * c.length}, w.Stutter(now+Span-2*c.every), "%s: it does not end at the threshold", name)
		}
		require.Zero(t, w.Stutter(now+Span), name)
	}
}
