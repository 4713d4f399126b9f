package clientagent

import (
	"testing"

	"github.com/stretchr/testify/require"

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
