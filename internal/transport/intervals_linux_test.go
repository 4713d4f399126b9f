package transport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestHolderSleepsOnlyIfThatPaysAndTheKernelHasRoom(t *testing.T) {
	const room = 200
	for name, test := range map[string]struct {
		packets, conns int
		asleep         bool
	}{
		"idle":                 {0, 100, false},
		"few packets":          {sleepAbove, 100, false},
		"more packets":         {sleepAbove + 1, 100, true},
		"half of the room":     {100, 100, true},
		"too many packets":     {101, 1, false},
		"too many connections": {50, 101, false},
	} {
		for _, before := range []bool{false, true} {
			v := intervals{packets: test.packets, asleep: before}
			v.begin(time.Now(), test.conns, room)
			require.Equal(t, test.asleep, v.asleep, name)
		}
	}
}

func TestArrivalIsWithinTheLastSleep(t *testing.T) {
	at := func(ms int64) time.Time { return time.UnixMilli(1e6 + ms) }
	v := intervals{packets: sleepAbove + 1}
	require.Equal(t, at(0), v.arrival(at(-5), at(0)), "the holder is awake")

	v.begin(at(0), 1, 100)
	require.Equal(t, at(4), v.arrival(at(4), at(10)))
	require.Equal(t, at(10), v.arrival(time.Time{}, at(10)), "there is no stamp")
	require.Equal(t, at(10), v.arrival(at(5000), at(10)), "the clock was set back")
	require.Equal(t, at(0), v.arrival(at(-5000), at(10)), "the clock was set forward")

	v.note(0, at(10))
	require.Equal(t, at(10), v.arrival(at(-5000), at(20)))
}
