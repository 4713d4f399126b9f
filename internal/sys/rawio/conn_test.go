package rawio

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// pair returns the two ends of a TCP connection whose send buffer is small.
func pair(t *testing.T) (wrapped net.Conn, peer *net.TCPConn) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer l.Close()

	c, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.SetWriteBuffer(128<<10))

	peer, err = l.AcceptTCP()
	require.NoError(t, err)
	t.Cleanup(func() { _ = peer.Close() })
	return Wrap(c), peer
}

func TestWriteThatExceedsTheBuffersArrivesWhole(t *testing.T) {
	c, peer := pair(t)
	sent := make([]byte, 8<<20)
	_, _ = rand.Read(sent)

	written := make(chan int)
	go func() {
		n, _ := c.Write(sent)
		written <- n
	}()
	go func() {
		_, _ = io.CopyN(peer, peer, int64(len(sent)))
		_ = peer.Close()
	}()

	echo, err := io.ReadAll(c)
	require.NoError(t, err)
	require.True(t, bytes.Equal(sent, echo))
	require.Equal(t, len(sent), <-written)
}

func TestEmptyBuffersAreNoError(t *testing.T) {
	c, _ := pair(t)
	for _, call := range []func([]byte) (int, error){c.Read, c.Write} {
		n, err := call(nil)
		require.NoError(t, err)
		require.Zero(t, n)
	}
}

// The bus recognizes a lost connection by the type of the error.
func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	for name, test := range map[string]struct {
		cause func(c net.Conn, peer *net.TCPConn)
		want  error // nil: it depends on the system
	}{
		"deadline": {func(c net.Conn, _ *net.TCPConn) { _ = c.SetDeadline(time.Unix(1, 0)) }, os.ErrDeadlineExceeded},
		"closed":   {func(c net.Conn, _ *net.TCPConn) { _ = c.Close() }, net.ErrClosed},
		"reset":    {func(_ net.Conn, peer *net.TCPConn) { _, _ = peer.SetLinger(0), peer.Close() }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c, peer := pair(t)
			test.cause(c, peer)
			_, readErr := c.Read(make([]byte, 1))
			_, writeErr := c.Write(make([]byte, 1))

			for op, err := range map[string]error{"read": readErr, "write": writeErr} {
				var failed *net.OpError
				require.ErrorAs(t, err, &failed)
				require.Equal(t, op, failed.Op)
				if test.want != nil {
					require.ErrorIs(t, failed.Err, test.want)
				}
			}
		})
	}
}
