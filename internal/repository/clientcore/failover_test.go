package clientcore

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// A player who sends nothing would otherwise learn of the daemon's death only by the next heartbeat.
func TestClientWithAnHeirDoubtsAStreamThatStops(t *testing.T) {
	for _, answered := range []bool{false, true} {
		x := newClientTest(t)
		x.feed(&wire.ClientHeirs{To: []string{"127.0.0.1:1"}})
		x.feed(&wire.ServerHeartbeat{})
		ask, doubt := x.c.link.patience()
		if x.tick(ask); answered {
			x.feed(&wire.ServerHeartbeat{})
		}
		x.tick(doubt - ask)
		require.Equal(t, !answered, x.c.link.doubtful)
		require.Equal(t, answered, x.c.link.waiting == 0, "an answer ends the asking")
	}
}
