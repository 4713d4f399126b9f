package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/internal/link"
)

// Carrier is what a connection is carried by.
type Carrier string

const (
	QUIC      Carrier = "quic"      // in UDP. What gets lost holds up nothing else, and latest values need not arrive
	WebSocket Carrier = "websocket" // in TCP, with TLS, for networks that block UDP
)

// dial returns how connections are made.
func (c Carrier) dial(d *Dialer) (func(context.Context, string, link.DialConfig) (link.Conn, error), error) {
	switch c {
	case "":
		return func(ctx context.Context, addr string, cfg link.DialConfig) (link.Conn, error) {
			return link.DialAny(ctx, d, addr, cfg)
		}, nil
	case QUIC:
		return d.Dial, nil
	case WebSocket:
		return link.DialTLS, nil
	}
	return nil, fmt.Errorf("client: dial: %w: carrier %q", ErrConfig, c)
}

// reaches returns an error if an address is a URL that is invalid, or cannot be dialed by this carrier.
func (c Carrier) reaches(addr string) error {
	if !link.IsURL(addr) {
		return nil
	}
	if _, err := link.ParseURL(addr); err != nil {
		return fmt.Errorf("client: dial: %w: %w", ErrConfig, err)
	}
	if c == QUIC {
		return fmt.Errorf("client: dial %s: %w: QUIC needs host:port, not a URL", addr, ErrConfig)
	}
	return nil
}

// beside returns how to dial an address that a server has named. If the game has dialed a URL, a host:port keeps its scheme and path, as in
// the browser client: the other server is behind a proxy, too.
func beside(dialed []string, addr string) string {
	u, err := link.ParseURL(dialed[0])
	if err != nil || link.IsURL(addr) || slices.Contains(dialed, addr) {
		return addr
	}
	u.Host = addr
	return u.String()
}

// Carrier returns what carries the connection, or the last one if it is lost.
func (r *Repository) Carrier() Carrier { return r.carrier }
