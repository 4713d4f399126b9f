package transport

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// retry reports whether a packet is a Retry of QUIC version 1 (RFC 9000, 17.2.5).
func retry(packet []byte) bool { return packet[0]&0xf0 == 0xf0 }

// firstPackets are what so many clients send to begin a handshake.
func firstPackets(t *testing.T, n int) (packets [][]byte) {
	t.Helper()
	sink, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	defer sink.Close()
	for range n {
		ctx, cancel := context.WithCancel(t.Context())
		var wg sync.WaitGroup
		wg.Go(func() { _, _ = Dial(ctx, sink.LocalAddr().String(), DialConfig{}) })
		buf := make([]byte, 2000)
		size, from, err := sink.ReadFrom(buf)
		require.NoError(t, err)
		cancel()
		wg.Wait()
		packets = append(packets, buf[:size])
		// What else this one has sent is not the beginning of the next one's.
		for again := from; again.String() == from.String(); {
			require.NoError(t, sink.SetReadDeadline(time.Now().Add(50*time.Millisecond)))
			if _, again, err = sink.ReadFrom(make([]byte, 2000)); err != nil {
				break
			}
		}
		require.NoError(t, sink.SetReadDeadline(time.Time{}))
	}
	return packets
}

// If first packets come from forged addresses, only some of them start a handshake. The other senders have to prove that they
// receive packets at their address. Real clients do, and can connect.
func TestHandshakesInVainAreBounded(t *testing.T) {
	const unproven = 1
	l, cert := serve(t, func(c *ListenConfig) { c.Unproven = unproven })
	retries := 0
	for _, packet := range firstPackets(t, 6) {
		from, err := net.Dial("udp", l.Addr().String())
		require.NoError(t, err)
		_, err = from.Write(packet)
		require.NoError(t, err)
		require.NoError(t, from.SetReadDeadline(time.Now().Add(time.Minute)))
		answer := make([]byte, 2000)
		n, err := from.Read(answer)
		require.NoError(t, err)
		if retry(answer[:n]) {
			retries++
		}
		require.NoError(t, from.Close())
	}
	require.Positive(t, retries)
	for range 3 {
		c, err := Dial(t.Context(), l.Addr().String(), DialConfig{TLS: Pinned(Pin(cert))})
		require.NoError(t, err)
		require.NoError(t, c.Close(0, ""))
	}
}

func TestProving(t *testing.T) {
	must := proving(2)
	require.False(t, must(nil))
	most := false
	for range 1000 {
		most = must(nil) || most
	}
	require.True(t, most)
	require.Eventually(t, func() bool { return !must(nil) }, time.Minute, time.Millisecond)
}
