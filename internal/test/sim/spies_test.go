package sim

import (
	"cmp"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// TestSecrets simulates worlds with hidden objects and watched fields. Every other one has no failures.
func TestSecrets(t *testing.T) {
	tier.Integration(t)

	var sum Counters
	first := cmp.Or(*seed, rand.Uint64N(1e12)+1)
	for s := first; s < first+uint64(max(*seeds/2, 4)); s++ {
		calm, crowds := s%2 == 0, s%4 >= 2
		r, err := Run(s, Options{Secrets: true, Calm: calm, Crowds: crowds, Steps: 5000})
		require.NoError(t, err,
			"go run ./internal/test/sim/cmd/simulate -secrets -calm=%t -crowds=%t -steps 5000 -seed %d",
			calm, crowds, s)
		sum.Add(r.Counters)
	}

	require.NotZero(t, sum.HiddenShown)
	require.NotZero(t, sum.WatchedShown)
}

// In this world, an AI sees a spy join a party, and has not heard that the spy has a new owner.
func TestFormerOwnerGetsNoHeldEvent(t *testing.T) {
	tier.Integration(t)

	_, err := Run(855322422110, Options{Secrets: true, Calm: true, Crowds: true, Steps: 5000})
	require.NoError(t, err)
}

// In this world, a failover holds up the write that puts a player into a party, and a spy of that party coughs and
// stops hiding in another shard.
func TestHeldEventWaitsForItsListenersRight(t *testing.T) {
	tier.Integration(t)

	_, err := Run(638518991785, Options{Secrets: true, Steps: 5000})
	require.NoError(t, err)
}

// TestDismissals simulates worlds in which handlers withdraw a right and change the secret, in one to three shards.
func TestDismissals(t *testing.T) {
	tier.Integration(t)

	var sum Counters
	for s := uint64(1); s <= 24; s++ {
		opts := Options{Dismissals: true, Calm: s%2 == 0, Shards: 1 + int(s%3), Steps: 5000}
		r, err := Run(s, opts)
		require.NoError(t, err,
			"go run ./internal/test/sim/cmd/simulate -dismissals -calm=%t -shards %d -steps 5000 -seed %d",
			opts.Calm, opts.Shards, s)
		sum.Add(r.Counters)
	}

	require.NotZero(t, sum.Dismissals)
	require.NotZero(t, sum.Ejections)
}
