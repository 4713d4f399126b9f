package clientagent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

func TestKeptMessageMayComeAfterThoseOfTheNextOwner(t *testing.T) {
	var h heard
	repeats := func(number uint64) bool { return h.repeats(wire.Stamp{Sender: 1 << 63, Number: number}) }
	require.False(t, repeats(5))
	require.False(t, repeats(wire.StampJump+7))
	require.False(t, repeats(6))
	require.True(t, repeats(5))
	require.True(t, repeats(wire.StampJump+7))
}

// An agent of a release without heirs refuses an image with more members than it knows.
func TestOnlyHeirsAreSentOptionalMembers(t *testing.T) {
	for _, offers := range []bool{false, true} {
		s, err := New(Config{Instance: do.WellKnown(1), Daemon: do.WellKnown(1)})
		require.NoError(t, err)
		var out wire.Outbox
		s.Start(&out)
		s.out = &out
		next, id := do.ControlOf(do.RoleClientAgent, do.WellKnown(2)), do.NewID(0, 1, 1)
		if offers {
			s.offered(next, &wire.OfferHeir{Daemon: do.WellKnown(2), Address: "192.0.2.2:7198"})
		}
		moves, _ := s.moving.revive(&wire.SessionImage{
			Session: id, Stream: wire.StreamImage{Heard: []wire.Stamp{{Sender: 1 << 63, Number: 1}}},
			Known: []wire.KnownImage{{DO: do.NewID(1, 1, 1), Owned: true, Version: do.Version{Inc: 1}, Direct: do.Version{Inc: 1}}},
		})
		s.moving.order.To, s.moving.chosen = next, []*session{moves}
		s.moving.handOver()
		i := s.moving.sends.Sessions[0]
		has := []bool{i.Stream.Epoch > 0, len(i.Stream.Heard) > 0, !i.Known[0].Version.IsZero(), !i.Known[0].Direct.IsZero()}
		require.Equal(t, []bool{offers, offers, offers, offers}, has)
	}
}
