package transport

import (
	"net"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

func packetTo(to *net.UDPAddr, text string) ipv4.Message {
	return ipv4.Message{Buffers: [][]byte{[]byte(text)}, Addr: to}
}

func TestPacketsAreWrittenToAddressesOfAnyForm(t *testing.T) {
	for name, test := range map[string]struct {
		network  string
		from, to net.IP
	}{
		"IPv4":                     {"udp4", net.IPv4zero, net.IP{127, 0, 0, 1}},
		"IPv4 in 16 bytes":         {"udp4", net.IPv4zero, net.IPv4(127, 0, 0, 1)},
		"IPv4 from a socket of v6": {"udp", nil, net.IPv4(127, 0, 0, 1)},
		"IPv6":                     {"udp", nil, net.IPv6loopback},
	} {
		t.Run(name, func(t *testing.T) {
			to, err := net.ListenUDP("udp", &net.UDPAddr{IP: test.to})
			if err != nil && test.to.To4() == nil {
				t.Skip("this machine has no IPv6:", err)
			}
			require.NoError(t, err)
			defer to.Close()

			from, err := net.ListenUDP(test.network, &net.UDPAddr{IP: test.from})
			require.NoError(t, err)
			defer from.Close()

			addr, other := &net.UDPAddr{IP: test.to, Port: addrOf(to).Port}, localUDP(t)
			cut := packetTo(addr, "aabb")
			cut.OOB = segmentMessage(2)

			// The later batches use the places of the first.
			w := newPacketWriter(from)
			for _, batch := range [][]ipv4.Message{
				{cut, packetTo(addr, ""), packetTo(addrOf(other), "other")},
				{packetTo(addrOf(other), "again")},
				{packetTo(addr, "not cut")},
			} {
				n, err := w.WriteBatch(batch, 0)
				require.NoError(t, err)
				require.Len(t, batch, n)
			}

			for _, want := range []string{"aa", "bb", "", "not cut"} {
				require.Equal(t, want, next(t, to))
			}
			require.Equal(t, "other", next(t, other))
			require.Equal(t, "again", next(t, other))
		})
	}
}

// The gatherer tells by these errors what to do with a packet.
func TestWriteStopsAtThePacketThatIsRefused(t *testing.T) {
	from, to := localUDP(t), localUDP(t)
	w := newPacketWriter(from)
	batch := []ipv4.Message{packetTo(addrOf(to), "first"), packetTo(addrOf(to), string(make([]byte, 70_000)))}

	n, err := w.WriteBatch(batch, 0)
	require.NoError(t, err)
	require.Equal(t, 1, n)
	require.Equal(t, "first", next(t, to))

	_, err = w.WriteBatch(batch[1:], 0)
	require.ErrorIs(t, err, syscall.EMSGSIZE)

	require.NoError(t, from.Close())
	_, err = w.WriteBatch(batch, 0)
	require.ErrorIs(t, err, net.ErrClosed)
}

// UDP on loopback always has room. So TCP stands in for it, which ignores the address of a message.
func TestWriteWaitsForRoom(t *testing.T) {
	deaf, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer deaf.Close()

	tcp, err := net.DialTCP("tcp", nil, deaf.Addr().(*net.TCPAddr))
	require.NoError(t, err)
	defer tcp.Close()
	require.NoError(t, tcp.SetWriteDeadline(time.Now().Add(100*time.Millisecond)))

	udp := localUDP(t)
	w := newPacketWriter(udp)
	w.raw, err = tcp.SyscallConn()

	batch := []ipv4.Message{packetTo(addrOf(udp), string(make([]byte, 1<<20)))}
	for err == nil {
		_, err = w.WriteBatch(batch, 0)
	}
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
}

func TestLinkLocalAddressIsWrittenWithItsInterface(t *testing.T) {
	all, err := net.Interfaces()
	require.NoError(t, err)

	w := newPacketWriter(localUDP(t))
	for zone, index := range map[string]int{all[0].Name: all[0].Index, "4711": 4711, "": 0} {
		for range 2 { // the second time, the index is known
			var name unix.RawSockaddrInet6
			w.setAddress(&name, &net.UDPAddr{IP: net.ParseIP("fe80::1"), Zone: zone})
			require.EqualValues(t, index, name.Scope_id, zone)
		}
	}
}
