package server

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAddressesNearby(t *testing.T) {
	for addr, want := range map[string]string{"[::]:7198": "127.0.0.1:7198", "0.0.0.0:7198": "127.0.0.1:7198", "192.0.2.1:7198": "192.0.2.1:7198", "[::1]:1": "[::1]:1"} {
		require.Equal(t, want, near(addr))
	}
}
