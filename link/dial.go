package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"strings"
	"time"

	core "github.com/otpd/otpd/internal/link"
)

// Dial connects to a Listener. ctx limits only the connecting. conf may be nil for the system's roots; the first of its NextProtos is the
// protocol name of QUIC, as in Config. The address is one of:
//
//	tcp://host:port, tls://host:port
//	host:port                            QUIC, or WebSocket if UDP gets no answer within a second
//	quic://host:port                     QUIC only
//	wss://host:port, ws://host:port      WebSocket only, with or without TLS
func Dial(ctx context.Context, addr string, conf *tls.Config) (*Conn, error) {
	cfg := core.DialConfig{TLS: conf, Protocol: protocolOf(conf)}
	var below core.Conn
	var err error
	switch scheme, at, ok := strings.Cut(addr, "://"); {
	case !ok, scheme == "ws", scheme == "wss":
		below, err = core.DialAny(ctx, new(core.Dialer), addr, cfg)
	case scheme == "quic":
		below, err = core.Dial(ctx, at, cfg)
	case scheme == "tcp":
		below, err = core.DialBare(ctx, at, nil)
	case scheme == "tls":
		below, err = core.DialBare(ctx, at, cmp.Or(conf, &tls.Config{MinVersion: tls.VersionTLS12}))
	default:
		err = fmt.Errorf("link: dial %s: want host:port, or tcp, tls, quic, ws or wss before ://", addr)
	}
	if err != nil {
		return nil, err
	}
	return newConn(below), nil
}

// DevCertificate returns a server's configuration with a new self-signed certificate for this machine and the given hosts, and its SHA-256,
// by which [Pinned] and a browser's serverCertificateHashes recognize it. It is valid for about 12 days, since browsers accept no more than 14.
func DevCertificate(hosts ...string) (conf *tls.Config, pin [32]byte, err error) {
	cert, err := core.DevCertificate(time.Now(), append([]string{"localhost", "127.0.0.1", "::1"}, hosts...)...)
	if err != nil {
		return nil, pin, fmt.Errorf("link: make a certificate: %w", err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{cert}}, core.Pin(cert), nil
}

// Pinned returns a client's configuration that accepts the certificate with that SHA-256 while it is valid, regardless of its names.
func Pinned(pin [32]byte) *tls.Config { return core.Pinned(pin) }
