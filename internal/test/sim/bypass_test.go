package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// TestBypass simulates worlds in which steps and inputs bypass the States, until loans have met a recall, a refusal
// and a failover.
func TestBypass(t *testing.T) { simulateBypass(t, 8) }

func TestBypassInMoreWorlds(t *testing.T) {
	tier.Integration(t)
	simulateBypass(t, 40)
}

func simulateBypass(t *testing.T, worlds uint64) {
	var sum Counters
	for s := uint64(1); s <= worlds || min(sum.InputsDirect, sum.LoansInherited, sum.ReportsRefused) == 0; s++ {
		require.Less(t, s, uint64(200), "one of them never happens")

		opts := Options{Bypass: true, Beats: s%5 == 0, Crowds: s%3 == 0, ReportEvery: time.Duration(s%2) * time.Second}
		r, err := Run(s, opts)
		require.NoError(t, err,
			"go run ./internal/test/sim/cmd/simulate -bypass -beats=%t -crowds=%t -report-every %v -seed %d",
			opts.Beats, opts.Crowds, opts.ReportEvery, s)
		sum.Add(r.Counters)
	}

	require.Greater(t, sum.StepsDirect, sum.StepsStored)
	require.Positive(t, sum.StepsStored)
}

// TestBypassAmongSecrets simulates worlds in which mules take the bypass, and climb on and off spies.
func TestBypassAmongSecrets(t *testing.T) { simulateMules(t, 4) }

func TestBypassAmongSecretsInMoreWorlds(t *testing.T) {
	tier.Integration(t)
	simulateMules(t, 30)
}

func simulateMules(t *testing.T, worlds uint64) {
	var sum Counters
	rarest := func() int { return min(sum.TrailsDirect, sum.InputsDirect, sum.HiddenShown, sum.StaleSteps) }
	for s := uint64(1); s <= worlds || rarest() == 0; s++ {
		require.Less(t, s, uint64(200), "one of them never happens")

		opts := Options{Bypass: true, Secrets: true, Calm: s%4 < 2}
		r, err := Run(s, opts)
		require.NoError(t, err,
			"go run ./internal/test/sim/cmd/simulate -bypass -secrets -calm=%t -seed %d", opts.Calm, s)
		sum.Add(r.Counters)
	}
}
