package clientcore

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// TestRefusals: a client that is not let in asks less and less often; one whose session ended asks at once.
func TestRefusals(t *testing.T) {
	x := newClientTest(t)
	x.c.cc.Login = func(context.Context) error { return nil }
	sum := x.c.Config.Registry.Schema().Fingerprint()
	for range 2 {
		x.feed(&wire.ClientEject{Reason: wire.ReasonSessionObject})
		require.Zero(t, x.c.Refusals())
		for n := range 3 {
			require.True(t, x.c.Away())
			x.c.Connected(false, x.now)
			x.feed(&wire.ClientEject{Reason: wire.ReasonShutdown})
			require.Equal(t, n+1, x.c.Refusals())
		}
		x.c.Connected(false, x.now)
		x.feed(&wire.ClientWelcome{Schema: sum[:]})
	}
}
