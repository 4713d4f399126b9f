package transport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/wire"
)

// The system gives the number of a closed file to the next connection, which must not get what is written to the old one.
func TestNoPromptWriteAfterClose(t *testing.T) {
	for name, end := range map[string]func(*tcpConn){
		"closed":  func(c *tcpConn) { require.NoError(t, c.Close()) },
		"dropped": func(c *tcpConn) { c.arrival.drop(wire.ReasonFull, "") },
	} {
		t.Run(name, func(t *testing.T) {
			_, server := webSocketPair(t, true)
			below := server.(*webSocketConn).below.(*tcpConn)
			end(below)
			_, err := below.Write([]byte("for the old one"))
			require.ErrorIs(t, err, net.ErrClosed, "the system is not asked")
		})
	}
}
