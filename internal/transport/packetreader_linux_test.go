package transport

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

func TestPacketsAreReadAsByPackageIPv4(t *testing.T) {
	message := func() []ipv4.Message {
		return []ipv4.Message{{Buffers: [][]byte{make([]byte, 8)}, OOB: make([]byte, 128)}}
	}

	for _, host := range []string{"127.0.0.1", "::1"} {
		t.Run(host, func(t *testing.T) {
			udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(host)})
			if err != nil && host == "::1" {
				t.Skip("this machine has no IPv6:", err)
			}
			require.NoError(t, err)
			defer udp.Close()

			r := newPacketReader(udp)
			require.NoError(t, r.raw.Control(func(fd uintptr) { // one of the two fits the socket
				_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_RECVTOS, 1)
				_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_RECVTCLASS, 1)
			}))

			for _, text := range []string{"short", "", "longer than the buffer"} {
				for range 2 {
					_, err = udp.WriteTo([]byte(text), udp.LocalAddr())
					require.NoError(t, err)
				}

				want, got := message(), message()
				_, err = ipv4.NewPacketConn(udp).ReadBatch(want, 0)
				require.NoError(t, err)
				_, err = r.Read(got)
				require.NoError(t, err)
				require.Equal(t, want, got)
				require.Positive(t, got[0].NN)
			}

			n, err := r.ReadNow(message())
			require.NoError(t, err)
			require.Zero(t, n)
		})
	}
}

func TestLinkLocalAddressNamesItsInterface(t *testing.T) {
	all, err := net.Interfaces()
	require.NoError(t, err)

	name := unix.RawSockaddrInet6{Family: unix.AF_INET6, Addr: [16]byte{0xfe, 0x80}, Scope_id: uint32(all[0].Index)}
	r := packetReader{zones: map[uint32]string{}}
	require.Equal(t, "[fe80::%"+all[0].Name+"]:0", r.address(&name).String())
}
