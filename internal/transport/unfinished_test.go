package transport

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOverdueHandshakesMakeNewClientsProveThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := &unfinished{tooFast: proving(500)}
		client := func(n int) net.Addr { return &net.UDPAddr{Port: n} }

		for n := range 100 {
			require.False(t, u.mustProve(client(n)), "a crowd alone, as in a failover, costs no round trip")
		}
		time.Sleep(overdueAfter) // of this bubble
		require.True(t, u.mustProve(client(100)))

		for n := range 100 {
			u.finish(client(n))
		}
		for n := range 100 {
			require.False(t, u.mustProve(client(n)))
		}

		time.Sleep(forgetAfter) // of this bubble
		require.False(t, u.mustProve(client(100)))
	})
}
