package main

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
	"github.com/otpd/otpd/internal/rig/tier"
)

// TestAsynchronousReplicaIsPromoted fails over to a replica that lacks acknowledged commits, trades and payments. Afterwards it has
// all of them, and the same gold.
func TestAsynchronousReplicaIsPromoted(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for name, underLoad := range map[string]bool{"under load": true, "idle": false} {
		t.Run(name, func(t *testing.T) {
			primary := testpg.Own(t)
			replica := primary.Replica(t)
			b := &bank{t: t, pg: primary, url: replica.FailoverURL(), data: t.TempDir(), random: rand.New(rand.NewPCG(1, 1))}
			b.open()
			stop := b.load()
			b.progress(3)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			require.NoError(t, replica.Detach(ctx))
			b.progress(20)
			if !underLoad {
				stop()
			}
			require.NoError(t, primary.Kill())
			require.NoError(t, replica.Promote(ctx))
			if underLoad {
				b.progress(3)
				stop()
			}
			b.s.until(func() bool { return strings.Contains(b.s.errs.String(), "missing transactions were written again") }, "the repair")
			b.url = replica.URL()
			b.audit("after the failover")
			require.NotContains(t, b.s.errs.String(), "All active objects")
			require.NotContains(t, b.s.errs.String(), "all active objects")
		})
	}
}
