package relay

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// echoBehind returns the address of a relay in front of an echo server.
func echoBehind(t *testing.T, roundTrip time.Duration, loss float64) string {
	localhost := netip.MustParseAddr("127.0.0.1")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	echo, err := Listen(localhost, 0)
	require.NoError(t, err)
	t.Cleanup(echo.Close)
	running.Go(func() {
		if conn, err := echo.TCP.Accept(); err == nil {
			_, _ = io.Copy(conn, conn)
			_ = conn.Close()
		}
	})
	running.Go(func() {
		for buf := make([]byte, 100); ; {
			n, from, err := echo.UDP.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			_, _ = echo.UDP.WriteToUDPAddrPort(buf[:n], from)
		}
	})
	front, err := Listen(localhost, 0)
	require.NoError(t, err)
	t.Cleanup(New(front, Lossy(echo.Addr(), roundTrip, loss)).Close)
	return front.Addr()
}

func dial(t *testing.T, network, addr string) net.Conn {
	conn, err := net.Dial(network, addr)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	return conn
}

func TestRelayDelaysBothProtocols(t *testing.T) {
	const roundTrip = 60 * time.Millisecond
	for _, network := range []string{"tcp", "udp"} {
		conn, sent := dial(t, network, echoBehind(t, roundTrip, 0)), time.Now()
		_, err := conn.Write([]byte("ping"))
		require.NoError(t, err)
		_, err = io.ReadFull(conn, make([]byte, 4))
		require.NoError(t, err)
		require.GreaterOrEqual(t, time.Since(sent), roundTrip, network)
	}
}

func TestLossLeavesAStreamWhole(t *testing.T) {
	conn, sent := dial(t, "tcp", echoBehind(t, 0, 0.5)), make([]byte, 1<<20)
	_, _ = rand.Read(sent)
	go func() { _, _ = conn.Write(sent) }()
	got := make([]byte, len(sent))
	_, err := io.ReadFull(conn, got)
	require.NoError(t, err)
	require.True(t, bytes.Equal(sent, got))
}

func TestLossDropsDatagrams(t *testing.T) {
	r := &Relay{path: Lossy("", 0, 0.25), packets: make(chan packet, underWay)}
	for range 4000 {
		r.pass(true, []byte{1}, nil, netip.AddrPort{})
	}
	require.InDelta(t, 3000, len(r.packets), 250) // nine standard deviations
}
