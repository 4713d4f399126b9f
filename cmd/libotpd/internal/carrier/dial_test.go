package carrier

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox/mailboxtest"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

var wrongPin = strings.Repeat("0", 64)

// testServer listens for QUIC, wss:// and ws://.
type testServer struct {
	transport.Listener
	address, pin string
	resumed      atomic.Bool // a handshake has used a ticket
}

func listen(t *testing.T, protocol string) *testServer {
	cert, err := transport.DevCertificate(time.Now())
	require.NoError(t, err)

	s := &testServer{pin: fmt.Sprintf("%x", transport.Pin(cert))}
	config := transport.Serving(cert)
	config.VerifyConnection = func(state tls.ConnectionState) error {
		s.resumed.CompareAndSwap(false, state.DidResume)
		return nil
	}

	s.Listener, err = transport.Listen(transport.ListenConfig{
		Addr: "127.0.0.1:0", TLS: config, Protocol: protocol, Web: &transport.WebConfig{Plain: true},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = s.Close() })
	s.address = s.Addr().String()
	return s
}

// play exchanges a frame each way, ejects the client, and returns its carrier.
func (s *testServer) play(t *testing.T, options mailbox.Options) string {
	t.Helper()
	game := mailboxtest.Open(t, Run, options)
	frame := encode(&wire.ClientHeartbeat{})
	game.Send(frame)

	settled := func() bool { return game.Info().Carrier != "" || game.Info().Error != "" }
	require.Eventually(t, settled, time.Minute, time.Millisecond)
	require.Empty(t, game.Info().Error)

	conn, err := s.Accept(t.Context())
	require.NoError(t, err)
	expect(t, conn, frame)
	write(t, conn, frame)
	require.Equal(t, frame, game.Receive())

	require.NoError(t, conn.Close(wire.ReasonShutdown, "bye"))
	require.Equal(t, mailbox.Info{Carrier: transport.Carrier(conn), Reason: 155, Error: "bye"}, game.Wait())
	return transport.Carrier(conn)
}

func TestAddressChoosesTheCarrier(t *testing.T) {
	s := listen(t, "")
	for options, want := range map[mailbox.Options]string{
		{Address: s.address, Pin: s.pin}:                             "quic",
		{Address: "ws://" + s.address + "/", Carrier: "quic"}:        "quic",
		{Address: "wss://" + s.address, Pin: s.pin, Carrier: "quic"}: "quic",
		{Address: s.address, Pin: s.pin, Carrier: "websocket"}:       "websocket",
		{Address: "ws://" + s.address + "/game/", Pin: s.pin}:        "websocket",
	} {
		require.Equal(t, want, s.play(t, options), options)
	}
}

func TestProxyWithOtherQUICIsReachedByWebSocket(t *testing.T) {
	s := listen(t, "other")
	require.Equal(t, "websocket", s.play(t, mailbox.Options{Address: "wss://" + s.address, Pin: s.pin}))
}

func TestUntrustedServerIsRefusedOnEachCarrier(t *testing.T) {
	s := listen(t, "")
	for _, carrier := range []string{"", "quic", "websocket"} {
		for _, scheme := range []string{"", "ws://", "wss://"} {
			options := mailbox.Options{Address: scheme + s.address, Carrier: carrier, Pin: wrongPin}
			require.Contains(t, mailboxtest.Open(t, Run, options).Wait().Error, transport.ErrPin.Error(), options)
		}

		options := mailbox.Options{Address: "wss://" + s.address, Carrier: carrier}
		require.Contains(t, mailboxtest.Open(t, Run, options).Wait().Error, "x509", options)
	}
}

func TestQUICDoesNotStandInForEveryURL(t *testing.T) {
	_, err := quicAddress("wss://example.com/game/")
	require.ErrorContains(t, err, "path")
	_, err = quicAddress("ws://192.0.2.1:7198/")
	require.ErrorContains(t, err, "needs a pin")

	address, err := quicAddress("wss://example.com")
	require.NoError(t, err)
	require.Equal(t, "example.com:443", address)
}

func TestNextHandleUsesTheTicket(t *testing.T) {
	s := listen(t, "")
	options := mailbox.Options{Address: s.address, Pin: s.pin, Carrier: "quic"}

	s.play(t, options)
	require.False(t, s.resumed.Load())
	s.play(t, options)
	require.True(t, s.resumed.Load())
}

func TestRepeatedAttemptProbesABusyServer(t *testing.T) {
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer busy.Close()

	options := mailbox.Options{Address: busy.Addr().String(), Carrier: "quic"}
	a, b := mailboxtest.Open(t, Run, options), mailboxtest.Open(t, Run, options)
	require.Eventually(t, func() bool { return a.Info().Accepted != b.Info().Accepted }, dialTime, time.Millisecond)

	a.Close()
	b.Close()
	require.Contains(t, a.Wait().Error, "canceled")
	b.Wait()
	require.Zero(t, serverFor(options).attempts.Load(), "the next attempt needs no probe")

	probe, err := busy.Accept()
	require.NoError(t, err)
	defer probe.Close()
	sent, err := io.ReadAll(probe)
	require.NoError(t, err)
	require.Empty(t, sent)
}

func TestAgentsAreFetchedWithThePin(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/game/agents", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `["./"]`) })
	mux.HandleFunc("/long/agents", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, strings.Repeat(" ", maxAgents+1))
	})
	mux.Handle("/moved/agents", http.RedirectHandler("/game/agents", http.StatusFound))
	s := httptest.NewTLSServer(mux)
	defer s.Close()

	pin := fmt.Sprintf("%x", transport.Pin(s.TLS.Certificates[0]))
	fetch := func(path, pin string) *mailboxtest.Handle {
		address := "ws://" + s.Listener.Addr().String() + path
		return mailboxtest.Open(t, Run, mailbox.Options{Agents: true, Address: address, Pin: pin})
	}

	require.Equal(t, `["./"]`, string(fetch("/game/", pin).Receive()))
	require.Contains(t, fetch("/game/", wrongPin).Wait().Error, transport.ErrPin.Error())
	require.Contains(t, fetch("/long/", pin).Wait().Error, "more than")
	require.Contains(t, fetch("/moved/", pin).Wait().Error, "302")
}
