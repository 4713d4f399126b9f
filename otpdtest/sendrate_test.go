package otpdtest

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSendRatePutsSeveralInputsIntoAPacket(t *testing.T) {
	t.Parallel()
	for rate, packets := range map[float64]int{0: 120, -1: 120, math.NaN(): 120, 60: 120, 20: 60, 15: 60, 0.1: 20} {
		a := newArena(t)
		arrivals := map[time.Time]bool{}
		a.rule = func(Stick) error {
			arrivals[a.Now()] = true
			return nil
		}

		p := a.join("flippy", 0, 0, Link{RoundTrip: 40 * time.Millisecond})
		p.SendRate = rate
		p.hold(Stick{X: 1}, 4*time.Second)
		p.rest()
		require.EqualValues(t, 120, p.inputs, "the avatar is no slower at %v", rate)
		require.Len(t, arrivals, packets, "at %v", rate)
	}
}

func TestPacketOfInputsLeavesWithoutFillingUp(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	p := a.join("flippy", 0, 0, Link{})
	p.SendRate = 10

	p.press(Stick{X: 1})
	for _, used := range []uint32{0, 0, 1} {
		a.Advance(40 * time.Millisecond)
		p.Due()
		a.Advance(time.Millisecond)
		require.Equal(t, used, p.me.Body.Input)
	}
}

func TestSendRateLosesNoInputOnABadLink(t *testing.T) {
	t.Parallel()
	p := newArena(t).join("flippy", 0, 0, badLink())
	p.SendRate = 15

	p.hold(Stick{X: 1}, 10*time.Second)
	p.rest()
	require.EqualValues(t, 300, p.inputs)
	require.Zero(t, p.corrections)
}
