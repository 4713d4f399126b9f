package carrier

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/cmd/libotpd/internal/mailbox"
	"github.com/otpd/otpd/internal/transport"
)

const (
	// dialTime is how long an attempt to connect may take, as in all clients.
	dialTime = 10 * time.Second
	// acceptedEvery is how often an attempt is asked whether its TCP connection was accepted.
	acceptedEvery = 20 * time.Millisecond
	// maxServers is how many servers are remembered.
	maxServers = 64
	// maxAgents is the size of the longest list of a cluster's addresses, in bytes.
	maxAgents = 1 << 20
)

// server is what the connections to one address share.
type server struct {
	tickets  *transport.Tickets
	attempts atomic.Int32 // that are open
}

// servers belongs to the process, since a handle lasts for only one connection. The options are the key, so a ticket
// is never used under another pin.
var servers = struct {
	sync.Mutex
	byOptions map[mailbox.Options]*server
}{byOptions: map[mailbox.Options]*server{}}

func serverFor(options mailbox.Options) *server {
	servers.Lock()
	defer servers.Unlock()

	if servers.byOptions[options] == nil {
		if len(servers.byOptions) == maxServers {
			clear(servers.byOptions)
		}
		servers.byOptions[options] = &server{tickets: transport.NewTickets()}
	}
	return servers.byOptions[options]
}

// dial makes one attempt to connect. The client decides when to make another.
func dial(ctx context.Context, box mailbox.Box, options mailbox.Options) (transport.Conn, error) {
	s := serverFor(options)
	attempt := &transport.Attempt{Probe: s.attempts.Add(1) > 1}
	defer s.attempts.Add(-1)

	var helpers sync.WaitGroup
	defer helpers.Wait()
	ctx, cancel := context.WithCancel(attempt.Context(ctx))
	defer cancel()
	helpers.Go(func() { reportAccepted(ctx, box, attempt) })

	config := transport.DialConfig{TLS: options.TLS(options.Address), Tickets: s.tickets}
	address := options.Secure(options.Address)
	hostPort, err := quicAddress(address)
	switch {
	case options.Carrier == mailbox.QUIC && err != nil:
		return nil, err
	case options.Carrier == mailbox.QUIC:
		if attempt.Probe {
			helpers.Go(func() { attempt.RunProbe(ctx, hostPort) })
		}
		return transport.Dial(ctx, hostPort, config)
	case options.Carrier == mailbox.WebSocket || err != nil:
		return transport.DialTLS(ctx, address, config)
	}

	conn, err := transport.DialAny(ctx, new(transport.Dialer), hostPort, config)
	if err != nil && transport.IsURL(address) && ctx.Err() == nil && !errors.Is(err, transport.ErrRefused) {
		// A reverse proxy may answer on UDP, where it speaks only HTTP/3, or have no TLS.
		return transport.DialTLS(ctx, address, config)
	}
	return conn, err
}

// quicAddress returns the host:port of an address, or why QUIC cannot stand in for a WebSocket there.
func quicAddress(address string) (string, error) {
	u, err := mailbox.URL(address)
	switch {
	case err != nil:
		return "", err
	case u.Path != "/":
		return "", errors.New("QUIC cannot reach a URL with a path")
	case u.Scheme == "http" && !mailbox.Development(address):
		return "", errors.New("QUIC needs a pin to reach a ws:// URL on another machine")
	}
	return transport.HostPort(u), nil
}

// reportAccepted keeps Info.Accepted current until ctx ends.
func reportAccepted(ctx context.Context, box mailbox.Box, attempt *transport.Attempt) {
	ticker := time.NewTicker(acceptedEvery)
	defer ticker.Stop()

	for {
		select {
		case <-ticker.C:
			box.Describe(mailbox.Info{Accepted: attempt.Accepted()})
		case <-ctx.Done():
			return
		}
	}
}

// fetchAgents gets /agents for an engine whose own HTTP client cannot check a pin.
func fetchAgents(ctx context.Context, options mailbox.Options) ([]byte, error) {
	u, err := mailbox.URL(options.Secure(options.Address))
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, u.JoinPath("agents").String(), nil)
	if err != nil {
		return nil, err
	}

	// A Transport follows no redirect, which could lead away from TLS.
	transport := &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		TLSClientConfig:     options.TLS(options.Address),
		TLSHandshakeTimeout: dialTime,
		DisableKeepAlives:   true,
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, fmt.Errorf("get /agents: %w", err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("get /agents: %s", response.Status)
	}

	list, err := io.ReadAll(io.LimitReader(response.Body, maxAgents+1))
	if err != nil {
		return nil, fmt.Errorf("get /agents: %w", err)
	}
	if len(list) > maxAgents {
		return nil, fmt.Errorf("get /agents: the list has more than %d bytes", maxAgents)
	}
	return list, nil
}
