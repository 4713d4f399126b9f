package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

func TestAStateRepeatsAConflictButNotAWriteOfAnOldEpoch(t *testing.T) {
	require.True(t, passes(wire.CodeAway))
	require.True(t, passes(wire.CodeConflict))
	require.False(t, passes(wire.CodeEpoch))
	require.False(t, passes(wire.CodeValue))
}
