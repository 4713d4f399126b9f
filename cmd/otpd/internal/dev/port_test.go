package dev

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChosenPortIsNoneThatTheSystemHandsOut(t *testing.T) {
	const firstEphemeralPort = 32768

	for range 20 {
		port, err := takePort(0)
		require.NoError(t, err)
		port.Close()
		require.Less(t, int(netip.MustParseAddrPort(port.Addr()).Port()), firstEphemeralPort)
	}
}
