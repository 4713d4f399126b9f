package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/otpd/otpd/wire"
)

// DialConfig configures connections to an agent over QUIC.
type DialConfig struct {
	TLS         *tls.Config   // nil: the system's roots. ALPN and, if empty, ServerName are set. See Pinned for development
	IdleTimeout time.Duration // as in ListenConfig; the shorter one of both ends applies
	NoDatagrams bool          // for networks that drop or corrupt them, and for tests
	Protocol    string        // as in ListenConfig
	Tickets     *Tickets      // of the client's earlier connections to that agent; nil: there are none, and none are kept
}

// Dial connects to the agent at addr (host:port) and opens the session's stream. The agent notices the stream with the first
// Write. The connection has a UDP socket of its own.
func Dial(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	return new(Dialer).Dial(ctx, addr, cfg)
}

// perSocket is how many connections share a UDP socket and its receive buffer.
const perSocket = 64

// Dialer makes connections that share UDP sockets, so that one reader receives for many. This saves time in a process with
// hundreds of sessions. The zero value is ready to use. A socket is closed with its last connection. Any goroutine may dial.
type Dialer struct {
	mu   sync.Mutex
	open []*socket // Guarded by mu. Sockets with room
}

// socket is one UDP socket with its connections.
type socket struct {
	d    *Dialer
	udp  *net.UDPConn
	tr   *quic.Transport
	uses int // Guarded by d.mu. Connections, including those that are being made
}

// Dial is the package's Dial over a shared socket.
func (d *Dialer) Dial(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	c, err := d.dial(ctx, addr, cfg)
	if err != nil {
		return nil, fmt.Errorf("link: dial %s: %w", addr, dialError(err))
	}
	return c, nil
}

// dialError explains a time-out: UDP does not report that nobody listens.
func dialError(err error) error {
	var idle *quic.IdleTimeoutError
	var handshake *quic.HandshakeTimeoutError
	if errors.As(err, &idle) || errors.As(err, &handshake) {
		return fmt.Errorf("nobody answers: is the server up, and does UDP get there? %w", err)
	}
	return closeError(err)
}

func (d *Dialer) dial(ctx context.Context, addr string, cfg DialConfig) (Conn, error) {
	tlsConf := &tls.Config{MinVersion: tls.VersionTLS13}
	if cfg.TLS != nil {
		tlsConf = cfg.TLS.Clone()
	}
	tlsConf.NextProtos = []string{cmp.Or(cfg.Protocol, ALPN)}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	tlsConf.ServerName = cmp.Or(tlsConf.ServerName, host)
	remote, err := resolve(ctx, host, port)
	if err != nil {
		return nil, err
	}
	s, err := d.socket()
	if err != nil {
		return nil, err
	}
	free := sync.OnceFunc(s.free)
	conf := quicConfig(cfg.IdleTimeout)
	conf.EnableDatagrams = !cfg.NoDatagrams
	conf.DisablePathMTUDiscovery = true // what a client sends is small, and looking for room for more costs eight packets
	returns := cfg.Tickets.offer(tlsConf, conf)
	conn, err := s.tr.Dial(ctx, remote, tlsConf, conf)
	if err == nil && returns && !conn.ConnectionState().TLS.DidResume {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(wire.Reason(0)), "")
		refused(tlsConf)
		conn, err = s.tr.Dial(ctx, remote, tlsConf, conf)
	}
	if err != nil {
		free()
		return nil, err
	}
	stream, err := conn.OpenStreamSync(ctx)
	if err == nil && tlsConf.NextProtos[0] != ALPN {
		announce(conn)
	}
	if err != nil {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(wire.Reason(0)), "")
		free()
		return nil, err
	}
	context.AfterFunc(conn.Context(), free)
	return newConn(conn, stream, free), nil
}

// announce lets the server know of the first stream before it has any bytes, so that the server can speak first. The end of a second stream
// opens all before it (RFC 9000, 3.2).
func announce(conn *quic.Conn) {
	if second, err := conn.OpenStream(); err == nil {
		_ = second.Close()
	}
}

// resolve is net.ResolveUDPAddr, which also prefers IPv4, with a context.
func resolve(ctx context.Context, host, service string) (*net.UDPAddr, error) {
	port, err := net.DefaultResolver.LookupPort(ctx, "udp", service)
	if err != nil {
		return nil, err
	}
	host = cmp.Or(host, "localhost")
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	ip := ips[0]
	if i := slices.IndexFunc(ips, func(a netip.Addr) bool { return a.Unmap().Is4() }); i >= 0 {
		ip = ips[i]
	}
	return net.UDPAddrFromAddrPort(netip.AddrPortFrom(ip.Unmap(), uint16(port))), nil
}

// socket returns a socket with room and counts the use.
func (d *Dialer) socket() (*socket, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.open) == 0 {
		udp, err := net.ListenUDP("udp", nil)
		if err != nil {
			return nil, err
		}
		d.open = append(d.open, &socket{d: d, udp: udp, tr: &quic.Transport{Conn: udp}})
	}
	s := d.open[0]
	if s.uses++; s.uses == perSocket {
		d.open = d.open[1:]
	}
	return s, nil
}

// free ends one use of the socket.
func (s *socket) free() {
	d := s.d
	d.mu.Lock()
	if s.uses--; s.uses == perSocket-1 {
		d.open = append(d.open, s)
	}
	last := s.uses == 0
	if last {
		d.open = slices.DeleteFunc(d.open, func(o *socket) bool { return o == s })
	}
	d.mu.Unlock()
	if last {
		_ = s.tr.Close()
		_ = s.udp.Close()
	}
}
