package transport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/linktest"
)

// through connects a client to a new listener over a relay.
func through(t *testing.T, mtu int) (r *linktest.Relay, client, server Conn) {
	t.Helper()
	l, cert := serve(t, nil)
	r = linktest.NewRelay(t, l.Addr(), mtu)
	client, err := Dial(t.Context(), r.Addr(), DialConfig{TLS: Pinned(Pin(cert))})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close(0, "") })
	_, err = client.Write(hello())
	require.NoError(t, err)
	server, err = l.Accept(t.Context())
	require.NoError(t, err)
	return r, client, server
}

// A phone on a train has a new address at each mast: its session goes on, however many there are.
func TestClientHearsEverythingAfterManyAddresses(t *testing.T) {
	r, client, server := through(t, 0)
	heard := NewReader(client, 100)
	said := NewReader(server, 100)
	_, err := said.Next()
	require.NoError(t, err)
	for i := range 12 {
		r.Move()
		_, err := client.Write(hello())
		require.NoError(t, err)
		got, err := said.Next()
		require.NoError(t, err)
		require.Equal(t, hello(), got)
		_, err = server.Write(hello())
		require.NoError(t, err)
		arrived := make(chan error, 1)
		go func() {
			_, err := heard.Next()
			arrived <- err
		}()
		select {
		case err := <-arrived:
			require.NoError(t, err)
		case <-time.After(10 * time.Second):
			_ = client.Close(0, "")
			require.NoError(t, <-arrived, "after %d addresses", i+1)
		}
	}
}

// QUIC needs paths of 1,200 bytes (RFC 9000, 14), and IPv6 promises 1,280 of a packet. Tunnels often have no more.
func TestPathOfLeastSize(t *testing.T) {
	_, client, server := through(t, 1280)
	for _, ends := range [][2]Conn{{client, server}, {server, client}} {
		big := make([]byte, MaxDatagram)
		require.NoError(t, ends[0].SendDatagram(big))
		got, err := ends[1].ReceiveDatagram(t.Context())
		require.NoError(t, err)
		require.Equal(t, big, got)
	}
}
