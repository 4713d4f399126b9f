package leanlink

import (
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// serve listens on a free port of loopback.
func serve(t *testing.T) (transport.Listener, *net.UDPAddr, [32]byte) {
	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	require.NoError(t, err)
	l, err := transport.Listen(transport.ListenConfig{Addr: "127.0.0.1:0", TLS: transport.Serving(cert)})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, l.Close()) })
	return l, l.Addr().(*net.UDPAddr), transport.Pin(cert)
}

func TestBothWays(t *testing.T) {
	l, addr, pin := serve(t)
	n, err := New(perSocket, addr)
	require.NoError(t, err)
	require.Len(t, n.sockets, 2)
	defer func() { require.NoError(t, n.Close()) }()
	came, ended := make(chan []byte, 1000), make(chan error, 1)
	c, err := n.Dial(
		t.Context(), addr, transport.Pinned(pin), func(p []byte, datagram bool) { came <- append([]byte(nil), p...) },
		func(err error) { ended <- err },
	)
	require.NoError(t, err)
	_, err = c.Write([]byte("hello"))
	require.NoError(t, err)
	s, err := l.Accept(t.Context())
	require.NoError(t, err)
	buf := make([]byte, 100)
	k, err := s.Read(buf)
	require.NoError(t, err)
	require.Equal(t, "hello", string(buf[:k]))
	for range 500 { // more than one key phase
		_, err = s.Write([]byte("x"))
		require.NoError(t, err)
		require.Equal(t, "x", string(<-came))
		_, err = c.Write([]byte("y"))
		require.NoError(t, err)
		_, err = s.Read(buf[:1])
		require.NoError(t, err)
	}
	// A late packet of a handshake, with another id of the server, is of no importance.
	c.greeted(append([]byte{0xe0, 0, 0, 0, 1, idLen, 0, 0, 0, 0, 0, 0, 0, 0, idLen, 1, 2, 3, 4, 5, 6, 7, 8, 4}, 1, 2, 3, 4))
	_, err = c.Write([]byte("z"))
	require.NoError(t, err)
	_, err = s.Read(buf[:1])
	require.NoError(t, err)
	require.Equal(t, "z", string(buf[:1]))
	require.NoError(t, s.Close(wire.ReasonShutdown, "over"))
	var closed *transport.ClosedError
	require.ErrorAs(t, <-ended, &closed)
	require.Equal(t, wire.ReasonShutdown, closed.Reason)
}
