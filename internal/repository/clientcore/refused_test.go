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
	x.c.Config.Login = func(context.Context) error { return nil }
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
		require.Zero(t, x.c.Refusals(), "or it would wait before it dials when this session loses its connection")
	}
}

func TestTheGameHearsOfASlowMove(t *testing.T) {
	x := newClientTest(t)
	token := make([]byte, wire.TokenSize)
	x.feed(&wire.ClientToken{Token: token, Linger: 30_000})
	x.feed(&wire.ClientMoving{To: "192.0.2.2:7198"})
	x.tick(int64(movingUntold / 2))
	x.c.Connected(false, x.now)
	x.feed(&wire.ClientReturned{Token: token})
	x.tick(int64(movingUntold))
	require.True(t, x.c.connected)

	x.feed(&wire.ClientMoving{To: "192.0.2.3:7198"})
	x.tick(int64(movingUntold))
	require.False(t, x.c.connected)
}
