package placement

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// In the simulation, internal/test/sim/fleet, this order comes up only once in thousands of seeds.
func TestNewcomerClaimsOnlyWhenAllKnowIt(t *testing.T) {
	self, leader := do.WellKnown(1), do.WellKnown(2)
	c := New(Config{Self: self, Shards: 1, State: true})
	for _, complete := range []bool{false, true} {
		out := c.Step(0, View{Daemons: []Daemon{{ID: self}, {ID: leader}}, Complete: complete}, Message{leader, &wire.Order{Kind: wire.OrderClaim, Term: 1}})
		require.Equal(t, complete, slices.ContainsFunc(out, func(o Output) bool { w, ok := o.(Work); return ok && w.Op == Claim }))
	}
}
