package sim

import (
	"cmp"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// TestHandovers simulates worlds in which sessions follow their avatars. Half of them have secrets, and half failures.
func TestHandovers(t *testing.T) {
	tier.Integration(t)

	var sum Counters
	first := cmp.Or(*seed, rand.Uint64N(1e12)+1)
	for s := first; s < first+uint64(max(*seeds, 24)); s++ {
		o := Options{Handovers: true, Secrets: s%2 == 1, Calm: s%4 < 2}
		r, err := Run(s, o)
		require.NoError(t, err,
			"go run ./internal/test/sim/cmd/simulate -handovers -secrets=%t -calm=%t -seed %d", o.Secrets, o.Calm, s)
		sum.Add(r.Counters)

		if s == first {
			again, _ := Run(s, o)
			require.Equal(t, r.Hash, again.Hash, "seed %d: the second run was another one", s)
		}
	}

	t.Logf("%d handovers, %d recorded messages", sum.HandedOver, sum.Recorded)
	require.Greater(t, sum.HandedOver, 24)
	require.Greater(t, sum.Recorded, sum.HandedOver)
}

// In this world, an avatar leaves a player's view and speaks, and the session moves before the leave is written.
func TestALeaveFollowsItsSession(t *testing.T) {
	tier.Integration(t)

	_, err := Run(188252016832, Options{Handovers: true, Calm: true})
	require.NoError(t, err)
}

// In this world, an avatar walks away from another during a handover. That one speaks, and comes into view again.
func TestAViewChangesDuringAHandover(t *testing.T) {
	tier.Integration(t)

	_, err := Run(188252016949, Options{Handovers: true, Secrets: true, Calm: true})
	require.NoError(t, err)
}
