package dev

import (
	"bytes"
	"crypto/rand"
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// echoBehind returns the address of a relay in front of an echo server.
func echoBehind(t *testing.T, l badLink) string {
	echo, err := listen(localhost, 0)
	require.NoError(t, err)
	t.Cleanup(echo.close)
	echo.running.Go(func() {
		if conn, err := echo.tcp.Accept(); err == nil {
			_, _ = io.Copy(conn, conn)
			_ = conn.Close()
		}
	})
	echo.running.Go(func() {
		for buf := make([]byte, 100); ; {
			n, from, err := echo.udp.ReadFromUDPAddrPort(buf)
			if err != nil {
				return
			}
			_, _ = echo.udp.WriteToUDPAddrPort(buf[:n], from)
		}
	})
	front, err := listen(localhost, 0)
	require.NoError(t, err)
	t.Cleanup(front.close)
	front.relay(echo.addr.String(), l)
	return front.addr.String()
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
		conn, sent := dial(t, network, echoBehind(t, badLink{roundTrip: roundTrip})), time.Now()
		_, err := conn.Write([]byte("ping"))
		require.NoError(t, err)
		_, err = io.ReadFull(conn, make([]byte, 4))
		require.NoError(t, err)
		require.GreaterOrEqual(t, time.Since(sent), roundTrip, network)
	}
}

func TestLossLeavesAStreamWhole(t *testing.T) {
	conn, sent := dial(t, "tcp", echoBehind(t, badLink{loss: 0.5})), make([]byte, 1<<20)
	_, _ = rand.Read(sent)
	go func() { _, _ = conn.Write(sent) }()
	got := make([]byte, len(sent))
	_, err := io.ReadFull(conn, got)
	require.NoError(t, err)
	require.True(t, bytes.Equal(sent, got))
}

func TestLossDropsDatagrams(t *testing.T) {
	line := make(chan packet, inFlight)
	for range 4000 {
		badLink{loss: 0.25}.send(line, []byte{1})
	}
	require.InDelta(t, 3000, len(line), 250) // nine standard deviations
}
