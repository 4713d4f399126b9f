package aicore

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestPaceHoldsBackOnlyUnusualPackets(t *testing.T) {
	const period = int64(time.Second / 30)

	for name, c := range map[string]struct {
		sizes []int64
		every time.Duration
		waits int64 // how many inputs of the last packet
	}{
		"a lost packet":            {[]int64{1, 1, 2}, 66 * time.Millisecond, 0},
		"the lowest send rate":     {[]int64{6, 6, 6}, 200 * time.Millisecond, 0},
		"a send rate, with a loss": {[]int64{3, 3, 6}, 200 * time.Millisecond, 3},
		"a stall":                  {[]int64{1, 1, 6}, 200 * time.Millisecond, 4},
		"packets too large":        {[]int64{7, 7, 7}, 233 * time.Millisecond, 5},
		"packets too rare":         {[]int64{6, 6, 6}, 250 * time.Millisecond, 4},
		"a dropped flood":          {[]int64{128, 1}, time.Millisecond, 0},
	} {
		now, newest := int64(time.Hour), ^uint32(3) // the numbers wrap around
		p := pace{newest: newest}
		for _, size := range c.sizes {
			now += int64(c.every)
			newest += uint32(size)
			p.arrive(now, period, newest, size)
		}

		require.Equal(t, c.waits*(period/catchUp), max(0, p.dueAt(newest)-now), name)
		require.LessOrEqual(t, p.dueAt(newest-uint32(c.waits)), now, name)
	}
}
