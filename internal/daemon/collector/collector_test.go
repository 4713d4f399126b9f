package collector

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPercentFollowsTheHeap(t *testing.T) {
	for live, want := range map[uint64]int{
		0: 200, 50 << 20: 200, 256 << 20: 200, 300 << 20: 150, 512 << 20: 100, 8 << 30: 100, math.MaxUint64: 100,
	} {
		require.Equal(t, want, percent(live, mostPercent), live)
	}
	// There is never more garbage than spare or the live memory, whichever is larger.
	for live := uint64(1 << 20); live < 4<<30; live += 7 << 20 {
		garbage := live * uint64(percent(live, outagePercent)) / 100
		require.LessOrEqual(t, garbage, max(spare, live))
	}
}

func TestOutageIsNoticedOnce(t *testing.T) {
	var evening []int
	for n := 10_000; n > 0; n -= 20 {
		evening = append(evening, n)
	}
	for name, c := range map[string]struct{ goroutines, outages []int }{
		"all at once":         {[]int{10_000, 100, 100, 100}, []int{2}},
		"one after the other": {[]int{10_000, 7000, 4000, 100, 250, 400}, []int{4}},
		"players go to bed":   {evening, nil},
		"a small daemon":      {[]int{900, 50, 50}, nil},
		"and a second outage": {[]int{10_000, 100, 200, 9000, 100, 100}, []int{2, 5}},
	} {
		var w watch
		var outages []int
		for i, n := range c.goroutines {
			if w.outage(n) {
				outages = append(outages, i)
			}
		}
		require.Equal(t, c.outages, outages, name)
	}
}

// The room ends with a collection. If it ended in between, the heap could be past its goal, and everybody would have to help with marking.
func TestRoomAfterAnOutageLastsForOneCycle(t *testing.T) {
	require.Equal(t, mostPercent, new(watch).most(0))
	w := watch{collected: 7}
	require.Equal(t, outagePercent, w.most(7))
	require.Equal(t, mostPercent, w.most(8))
}

func current() int {
	p := debug.SetGCPercent(100)
	debug.SetGCPercent(p)
	return p
}

func TestStartSetsAndStopTakesBack(t *testing.T) {
	if v, ok := os.LookupEnv("GOGC"); ok {
		require.NoError(t, os.Unsetenv("GOGC"))
		defer func() { require.NoError(t, os.Setenv("GOGC", v)) }()
	}
	runtime.GC()
	stop := Start()
	require.Equal(t, percent(read(liveBytes), mostPercent), current())
	require.Greater(t, current(), leastPercent)
	stop()
	stop()
	require.Equal(t, leastPercent, current())

	t.Setenv("GOGC", "150")
	debug.SetGCPercent(150)
	defer debug.SetGCPercent(leastPercent)
	Start()()
	require.Equal(t, 150, current())
}
