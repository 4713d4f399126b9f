package link

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/internal/transport/proxyheader"
	"github.com/otpd/otpd/wire"
)

// Config configures a Listener. Addrs is required, and TLS unless all addresses are tcp://.
type Config struct {
	// Addrs are host:port, tcp://host:port or tls://host:port. Port 0 takes a free one, and an empty host is all addresses.
	Addrs []string
	// TLS has the certificate. The first of its NextProtos is the protocol name of QUIC; the default is "link".
	TLS *tls.Config

	// PerAddress is the most connections from one IPv4 address or IPv6 /64 network. Further ones are closed with code 1. 0: no limit.
	PerAddress int
	// MaxPending is the most connections that are in their TLS or WebSocket handshake, have not opened their stream, or wait for Serve.
	// Above it, a new one replaces the oldest that is not ready, or else is closed. Each may take 5 s to get ready. Default 256.
	MaxPending int
	// Control sets options of each listening socket, UDP and TCP, before it is bound, as in net.ListenConfig. See also Conn.SyscallConn.
	Control func(network, address string, c syscall.RawConn) error
	// Grace is how long handlers may go on after the context of Serve has ended. Default 5 s.
	Grace time.Duration

	// Origins are the sites whose pages may connect, besides those of the server's own host: https://example.com, https://*.example.com.
	Origins []string
	// Dev is for browsers, which refuse a self-signed certificate over TCP: this machine may use WebSockets without TLS, and its pages
	// may connect in place of those of the server's host.
	Dev bool
	// Proxies are trusted proxies in front of the TCP ports. Each must name its client, which then is the RemoteAddr: by a PROXY header of
	// version 1 or 2, or for WebSockets by X-Forwarded-For.
	Proxies []netip.Prefix

	// Log gets panics of handlers and refused proxies. nil: slog's default.
	Log *slog.Logger
}

func (c *Config) validate() error {
	switch {
	case len(c.Addrs) == 0:
		return errors.New("no address: set Addrs")
	case c.PerAddress < 0 || c.MaxPending < 0 || c.Grace < 0:
		return errors.New("a limit is negative")
	}
	for _, addr := range c.Addrs {
		if strings.ContainsAny(addr, "?,") {
			return fmt.Errorf("%q is not a host:port, tcp://host:port or tls://host:port", addr)
		}
	}
	for _, origin := range c.Origins {
		if err := transport.CheckOrigin(origin); err != nil {
			return err
		}
	}
	c.Grace = cmp.Or(c.Grace, 5*time.Second)
	c.Log = cmp.Or(c.Log, slog.Default())
	return nil
}

// protocolOf returns the protocol name for QUIC.
func protocolOf(conf *tls.Config) string {
	if conf == nil || len(conf.NextProtos) == 0 {
		return "link"
	}
	return conf.NextProtos[0]
}

// Listener has bound addresses, and serves them.
type Listener struct {
	cfg     Config
	addrs   []string
	below   transport.Listener
	perAddr transport.PerAddress
	close   func() error
}

// Listen binds all addresses, or none. Connections wait until Serve is called, so a program can call [DropPrivileges] in between.
func Listen(cfg Config) (*Listener, error) {
	if err := cfg.validate(); err != nil {
		return nil, fmt.Errorf("link: listen: %w", err)
	}
	conf := transport.ListenConfig{
		Addr: strings.Join(cfg.Addrs, ","), TLS: cfg.TLS, Protocol: protocolOf(cfg.TLS), Control: cfg.Control, MaxPending: cfg.MaxPending,
		Web: &transport.WebConfig{
			Origins: cfg.Origins, Plain: cfg.Dev, Log: cfg.Log,
			Proxies: cfg.Proxies, ReadProxyHeader: proxyheader.Read,
		},
	}
	var err error
	if conf.Sockets, err = conf.Bind(); err != nil {
		return nil, err
	}
	l := &Listener{cfg: cfg}
	if l.below, err = transport.Listen(conf); err != nil {
		return nil, err
	}
	for _, e := range conf.Sockets.Endpoints() {
		l.addrs = append(l.addrs, e.String())
	}
	l.perAddr.SetLimit(cfg.PerAddress)
	l.close = sync.OnceValue(l.below.Close)
	return l, nil
}

// Addrs returns the addresses in the order and form of Config.Addrs, with the ports that they got. Dial takes them.
func (l *Listener) Addrs() []string { return slices.Clone(l.addrs) }

// Close frees the ports and ends all connections at once. For an orderly end, cancel the context of Serve instead.
func (l *Listener) Close() error { return l.close() }

// Serve calls handle for each connection, on a goroutine of its own, and closes the connection when handle returns. A panic is logged, and
// closes only that connection, with code 348. Call Serve once.
//
// When ctx ends, so do the contexts of the handlers, and their reads fail with ErrShutdown. They can still write. New connections are closed
// with code 155, and so are those that are left after Config.Grace. Serve returns nil when all handlers have returned and the ports are free.
// If the listener is closed or fails before, the error wraps net.ErrClosed.
func (l *Listener) Serve(ctx context.Context, handle func(ctx context.Context, c *Conn)) error {
	serving, stop := context.WithCancel(ctx)
	defer stop()
	var handlers, refusing sync.WaitGroup
	var failed error
	for serving.Err() == nil {
		below, err := l.below.Accept(serving)
		switch ended := serving.Err() != nil; {
		case err == nil && ended: // Accept may choose a connection although its context has ended
			handlers.Go(func() { turnAway(below) })
		case err == nil:
			handlers.Go(func() { l.serve(serving, below, handle) })
		case !ended:
			failed = fmt.Errorf("link: serve: %w", err)
			stop()
		}
	}
	refusing.Go(l.refuse)
	late := time.AfterFunc(l.cfg.Grace, func() { _ = l.Close() })
	handlers.Wait()
	late.Stop()
	err := l.Close()
	refusing.Wait()
	return errors.Join(failed, err)
}

// serve runs the handler of one connection.
func (l *Listener) serve(ctx context.Context, below transport.Conn, handle func(context.Context, *Conn)) {
	host, ok := l.perAddr.Admit(below)
	if !ok {
		return
	}
	defer l.perAddr.Release(host)
	c := newConn(below)
	defer context.AfterFunc(ctx, c.shutDown)()
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		if p := recover(); p != nil {
			l.cfg.Log.Error("link: a handler panicked, and its connection is closed", "remote", c.RemoteAddr(), "err", p, "stack", string(debug.Stack()))
			_ = c.CloseWithError(uint16(wire.ReasonInternal), "internal error")
		}
		_ = c.Close() // nobody is left to hear that the peer was slow
	}()
	handle(ctx, c)
}

// refuse turns connections away until the listener is closed.
func (l *Listener) refuse() {
	for {
		c, err := l.below.Accept(context.Background())
		if err != nil {
			return
		}
		turnAway(c)
	}
}

func turnAway(c transport.Conn) { _ = c.Close(wire.ReasonShutdown, "shutting down") }

// DropPrivileges makes the whole process run as another user, for good, with that user's groups. Sockets and files that are open stay open. A
// server that starts as root calls it after Listen, to use a port below 1024 or a key that only root can read.
//
// user is a name, a number, or two numbers as UID:GID for one that the system does not list. Nothing happens if the process is that user
// already. Otherwise it needs root, or the error wraps os.ErrPermission. On Windows the error wraps errors.ErrUnsupported.
func DropPrivileges(user string) error { return transport.DropPrivileges(user) }
