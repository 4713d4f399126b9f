package otpdtest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
)

func TestTimelineDrawsAWalkerEvenlyOnABadLink(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	walker := a.join("walker", 0, 0, Link{})
	viewer := a.join("viewer", 0, 1, Link{RoundTrip: 100 * time.Millisecond, Jitter: 30 * time.Millisecond, Loss: 0.05})
	timeline := viewer.c.Timeline()

	var x float32
	even := 0
	for range 600 {
		viewer.press(Stick{X: 1})
		walker.hold(Stick{X: 1}, frame)
		timeline.Advance()

		for _, d := range client.Draw[Runner, Body](timeline) {
			if d.Object == viewer.me {
				require.Equal(t, viewer.Shown(), d.Position)
				continue
			}
			if step := d.Position.X - x; step > 0.07 && step < 0.1 {
				even++
			}
			x = d.Position.X
		}
	}

	require.Greater(t, even, 560)
	require.Less(t, timeline.Delay(), 200*time.Millisecond)
}
