package transport

import (
	"encoding/binary"
	"net"
	"sync"
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/ipv4"
)

// localUDP is a socket on a free port of loopback with room for some thousand packets.
func localUDP(t testing.TB) *net.UDPConn {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	require.NoError(t, c.SetReadBuffer(4<<20))
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func newGatherer(t testing.TB) *gatherer {
	t.Helper()
	socket, err := detachUDP(localUDP(t))
	require.NoError(t, err)
	g := gather(socket)
	t.Cleanup(func() { _ = g.Close() })
	return g
}

func addrOf(c *net.UDPConn) *net.UDPAddr { return c.LocalAddr().(*net.UDPAddr) }

// next reads one packet.
func next(t testing.TB, c *net.UDPConn) string {
	t.Helper()
	b := make([]byte, 1<<16)
	n, _, err := c.ReadFrom(b)
	require.NoError(t, err)
	return string(b[:n])
}

// segmentMessage is the control message with which quic-go has a packet cut.
func segmentMessage(size int) []byte {
	b := make([]byte, syscall.CmsgSpace(2))
	h := (*syscall.Cmsghdr)(unsafe.Pointer(&b[0]))
	h.Level, h.Type = syscall.IPPROTO_UDP, udpSegment
	h.SetLen(syscall.CmsgLen(2))
	binary.NativeEndian.PutUint16(b[syscall.CmsgLen(0):], uint16(size))
	return b
}

// refusing is a system that refuses some packets.
type refusing struct {
	*packetWriter
	refuse func(*ipv4.Message) error
	mu     sync.Mutex
	most   int // packets of one call
}

func (r *refusing) WriteBatch(ms []ipv4.Message, flags int) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.most = max(r.most, len(ms))
	for i := range ms {
		if err := r.refuse(&ms[i]); err != nil {
			if i == 0 {
				return -1, err
			}
			return r.packetWriter.WriteBatch(ms[:i], flags)
		}
	}
	return r.packetWriter.WriteBatch(ms, flags)
}

// Many write at the same time: each receiver gets all that was written to it, in order.
func TestGatheredPacketsKeepTheirOrder(t *testing.T) {
	const receivers, each = 8, 400
	g := newGatherer(t)
	var writers sync.WaitGroup
	for range receivers {
		to := localUDP(t)
		writers.Go(func() {
			b := make([]byte, 300)
			for i := range each {
				binary.BigEndian.PutUint32(b, uint32(i))
				n, _, err := g.WriteMsgUDP(b, nil, addrOf(to))
				if err != nil || n != len(b) {
					t.Errorf("write: %d, %v", n, err)
				}
			}
			for i := range each {
				if got := binary.BigEndian.Uint32([]byte(next(t, to))); got != uint32(i) {
					t.Errorf("packet %d came in place of %d", got, i)
					return
				}
			}
		})
	}
	writers.Wait()
}

// What does not fit is sent before what comes next, without anybody's help.
func TestGathererMakesRoom(t *testing.T) {
	g, to := newGatherer(t), localUDP(t)
	large := make([]byte, 20_000)
	go func() {
		for range 3 * gatherBytes / len(large) {
			_, _, _ = g.WriteMsgUDP(large, nil, addrOf(to))
		}
		for range 3 * gatherPackets {
			_, _, _ = g.WriteMsgUDP([]byte("small"), nil, addrOf(to))
		}
	}()
	for range 3 * gatherBytes / len(large) {
		require.Len(t, next(t, to), len(large))
	}
	for range 3 * gatherPackets {
		require.Equal(t, "small", next(t, to))
	}
}

// Nobody listens at one address, so the system gets ICMP errors. Others do not notice.
func TestGathererAndDeadAddresses(t *testing.T) {
	g, to, dead := newGatherer(t), localUDP(t), localUDP(t)
	nobody := addrOf(dead)
	require.NoError(t, dead.Close())
	for range 100 {
		_, _, err := g.WriteMsgUDP([]byte("to nobody"), nil, nobody)
		require.NoError(t, err)
		_, _, err = g.WriteMsgUDP([]byte("to somebody"), nil, addrOf(to))
		require.NoError(t, err)
		require.Equal(t, "to somebody", next(t, to))
	}
}

// A large packet is cut by the system, and by us where the system refuses. After that quic-go is told to cut itself.
func TestGathererCutsPackets(t *testing.T) {
	g, to := newGatherer(t), localUDP(t)
	_, _, err := g.WriteMsgUDP([]byte("aaaabbbbcc"), segmentMessage(4), addrOf(to))
	require.NoError(t, err)
	for _, want := range []string{"aaaa", "bbbb", "cc"} {
		require.Equal(t, want, next(t, to))
	}

	g = newGatherer(t)
	g.batch = &refusing{packetWriter: newPacketWriter(g), refuse: func(m *ipv4.Message) error {
		if segment(m.OOB) > 0 {
			return errNoGSO
		}
		return nil
	}}
	_, _, err = g.WriteMsgUDP([]byte("aaaabbbbcc"), segmentMessage(4), addrOf(to))
	require.NoError(t, err)
	for _, want := range []string{"aaaa", "bbbb", "cc"} {
		require.Equal(t, want, next(t, to))
	}
	_, _, err = g.WriteMsgUDP([]byte("aaaabbbbcc"), segmentMessage(4), addrOf(to))
	require.ErrorIs(t, err, syscall.EIO)
	_, _, err = g.WriteMsgUDP([]byte("dddd"), nil, addrOf(to))
	require.NoError(t, err)
	require.Equal(t, "dddd", next(t, to))
}

// An error concerns the connection whose packet was refused, with its next packet, and nobody else.
func TestGathererTellsOfErrors(t *testing.T) {
	g, good, bad := newGatherer(t), localUDP(t), localUDP(t)
	refused := error(syscall.ENETUNREACH)
	g.batch = &refusing{packetWriter: newPacketWriter(g), refuse: func(m *ipv4.Message) error {
		if m.Addr.(*net.UDPAddr).Port == addrOf(bad).Port {
			return refused
		}
		return nil
	}}
	_, _, err := g.WriteMsgUDP([]byte("lost"), nil, addrOf(bad))
	require.NoError(t, err)
	_, _, err = g.WriteMsgUDP([]byte("comes"), nil, addrOf(good))
	require.NoError(t, err)
	require.Equal(t, "comes", next(t, good)) // and all before it was handled
	_, _, err = g.WriteMsgUDP([]byte("next"), nil, addrOf(bad))
	require.ErrorIs(t, err, refused)

	// Too large is no error for quic-go, which tries how large packets may be.
	refused = syscall.EMSGSIZE
	_, _, err = g.WriteMsgUDP([]byte("too large"), nil, addrOf(bad))
	require.NoError(t, err)
	_, _, err = g.WriteMsgUDP([]byte("comes"), nil, addrOf(good))
	require.NoError(t, err)
	require.Equal(t, "comes", next(t, good))
	_, _, err = g.WriteMsgUDP([]byte("next"), nil, addrOf(bad))
	require.NoError(t, err)
}

// What was written before Close arrives, and writes after it fail.
func TestGathererCloses(t *testing.T) {
	g, to := newGatherer(t), localUDP(t)
	for range 10 {
		_, _, err := g.WriteMsgUDP([]byte("before"), nil, addrOf(to))
		require.NoError(t, err)
	}
	require.NoError(t, g.Close())
	for range 10 {
		require.Equal(t, "before", next(t, to))
	}
	_, _, err := g.WriteMsgUDP([]byte("after"), nil, addrOf(to))
	require.ErrorIs(t, err, net.ErrClosed)
	require.Error(t, g.Close())
}
