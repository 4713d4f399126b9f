package transport

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

func detached(t testing.TB) *udpSocket {
	t.Helper()
	s, err := detachUDP(localUDP(t))
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

// watchers counts the epoll instances of the process that wake for a packet to the socket.
func watchers(t *testing.T, s *udpSocket) (n int) {
	var stat unix.Stat_t
	require.NoError(t, unix.Fstat(int(s.raw.fd), &stat))
	readable := regexp.MustCompile(fmt.Sprintf(`events:\s+[0-9a-f]*[13579bdf] .* ino:%x sdev:%x\b`, stat.Ino, stat.Dev))

	files, err := filepath.Glob("/proc/self/fdinfo/*")
	require.NoError(t, err)
	for _, file := range files {
		text, _ := os.ReadFile(file) // other tests close their files
		n += len(readable.FindAll(text, -1))
	}
	return n
}

func TestSocketIsWatchedForReadsAndNotInItsSleep(t *testing.T) {
	s, from := detached(t), localUDP(t)
	r := newPacketReader(s)
	ms := []ipv4.Message{{Buffers: [][]byte{make([]byte, 8)}}}

	for range 2 {
		go func() { _, _ = from.WriteTo([]byte("step"), s.LocalAddr()) }()
		n, err := r.Read(ms)
		require.NoError(t, err)
		require.Equal(t, 1, n)
		require.Equal(t, 1, watchers(t, s))

		slept := make(chan error)
		go func() { slept <- s.sleep() }()
		require.Eventually(t, func() bool { return watchers(t, s) == 0 }, time.Minute, time.Millisecond)

		require.NoError(t, s.SetReadDeadline(time.Now()))
		require.ErrorIs(t, <-slept, os.ErrDeadlineExceeded)
		require.NoError(t, s.SetReadDeadline(time.Time{}))
	}
}

func TestTimestampTakesNoRoomFromOtherControlMessages(t *testing.T) {
	s, from := detached(t), localUDP(t)
	require.NoError(t, unix.SetsockoptInt(int(s.raw.fd), unix.IPPROTO_IP, unix.IP_RECVTOS, 1))
	_, err := from.WriteTo([]byte("step"), s.LocalAddr())
	require.NoError(t, err)

	r := newPacketReader(s)
	ms := []ipv4.Message{{Buffers: [][]byte{make([]byte, 8)}, OOB: make([]byte, unix.CmsgSpace(1))}}
	_, err = r.Read(ms)
	require.NoError(t, err)
	require.WithinDuration(t, time.Now(), r.stamps[0], time.Hour)

	others, err := unix.ParseSocketControlMessage(ms[0].OOB[:ms[0].NN])
	require.NoError(t, err)
	require.Len(t, others, 1)
	require.EqualValues(t, unix.IP_TOS, others[0].Header.Type)
}

func TestDetachedSocketHasTheBuffersThatAreSet(t *testing.T) {
	s := detached(t)
	require.NoError(t, s.SetReadBuffer(10*packetCharge))
	require.NoError(t, s.SetWriteBuffer(30_000))

	// The kernel doubles both.
	require.Equal(t, 20, s.room())
	size, err := unix.GetsockoptInt(int(s.raw.fd), unix.SOL_SOCKET, unix.SO_SNDBUF)
	require.NoError(t, err)
	require.Equal(t, 60_000, size)
}

func TestDetachedSocketRepeatsAWriteThatFoundNoRoom(t *testing.T) {
	tries := 0
	require.NoError(t, detached(t).raw.Write(func(uintptr) bool {
		tries++
		return tries == 3
	}))
	require.Equal(t, 3, tries)
}

func TestDetachedSocketFreesItsPort(t *testing.T) {
	s := detached(t)
	require.NoError(t, s.Close())
	require.ErrorIs(t, s.Close(), net.ErrClosed)

	again, err := net.ListenUDP("udp4", addrOf(s.UDPConn))
	require.NoError(t, err)
	require.NoError(t, again.Close())

	_, err = detachUDP(again)
	require.ErrorIs(t, err, net.ErrClosed)
}
