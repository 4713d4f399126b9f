package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/webtransport-go"

	"github.com/otpd/otpd/internal/sys/filelimit"
	"github.com/otpd/otpd/wire"
)

// ErrNoCertificate is returned by Listen without a certificate. The link is always encrypted, and a development certificate is
// made only on request.
var ErrNoCertificate = errors.New("no TLS certificate")

// ResetKeyLen is the length of a ListenConfig's ResetKey.
const ResetKeyLen = len(quic.StatelessResetKey{})

// ListenConfig says how to serve the client link.
type ListenConfig struct {
	Addr    string      // one or more endpoints, with commas: see Endpoint
	Sockets Sockets     // what Bind has returned, in place of Addr. They are the listener's, also if Listen fails
	TLS     *tls.Config // with at least one certificate, unless all endpoints are tcp://; ALPN is set
	// Protocol is the name in the handshake of QUIC. Default ALPN. With another one the streams need not have frames, and the server
	// may speak first.
	Protocol string
	// Control sets options of each socket before it is bound, as in net.ListenConfig.
	Control func(network, address string, c syscall.RawConn) error
	// ResetKey, of ResetKeyLen bytes, lets clients notice at once that the process has died, if a new process has the same
	// address and key, and the client sends more than a keep-alive (RFC 9000, 10.3). If it is empty, they notice after
	// IdleTimeout.
	ResetKey []byte
	// IdleTimeout ends a connection without any packet for that long. Keep-alives are sent after a third of it. Default 30 s.
	IdleTimeout time.Duration
	// MaxPending is the most connections that have completed the handshake and wait for Accept. Above it, a new one replaces the
	// oldest one that has not opened its stream. Clients open theirs at once, so connections without a stream keep nobody out.
	// Default 256.
	MaxPending int
	// MaxPendingTCP gives connections over TCP a limit of their own, because each browser opens several for a page.
	// 0: they count towards MaxPending.
	MaxPendingTCP int
	// StreamTimeout is how long a connection may take to open its stream. Default 5 s.
	StreamTimeout time.Duration
	// Unproven is how many handshakes may start in a second with clients that have not yet proved their address. Further clients
	// have to, which costs them a round trip (RFC 9000, 8.1.2). Otherwise handshakes from forged addresses would use up the
	// agent's memory. Default 500.
	Unproven int
	// Places limit the handshakes that run at the same time. nil: the listener has its own.
	Places Places
	// Web lets browsers in, too, and has the settings of all TCP ports. nil: QUIC only.
	Web *WebConfig
}

func (c *ListenConfig) validate() error {
	certified := c.TLS != nil && (len(c.TLS.Certificates) > 0 || c.TLS.GetCertificate != nil || c.TLS.GetConfigForClient != nil)
	for _, b := range c.Sockets {
		switch {
		case b.Scheme != "tcp" && !certified:
			return ErrNoCertificate
		case b.Scheme != "" && c.Web == nil:
			return errors.New("no settings for TCP")
		}
	}
	if c.Web != nil && len(c.Web.Proxies) > 0 && c.Web.ReadProxyHeader == nil {
		return errors.New("proxies, but no ReadProxyHeader")
	}
	c.Protocol = cmp.Or(c.Protocol, ALPN)
	if n := len(c.ResetKey); n != 0 && n != ResetKeyLen {
		return fmt.Errorf("reset key of %d bytes, want %d", n, ResetKeyLen)
	}
	c.MaxPending = cmp.Or(c.MaxPending, 256)
	c.StreamTimeout = cmp.Or(c.StreamTimeout, 5*time.Second)
	c.Unproven = cmp.Or(c.Unproven, 500)
	if c.Places == nil {
		c.Places = NewPlaces()
	}
	return nil
}

// connectionID is the length of the ids by which an agent distinguishes connections. Each connection has several. With quic-go's
// default of 4 bytes, two of 10,000 connections often had the same id, and a client was lost.
const connectionID = 8

// Listen serves the client link at all endpoints: over QUIC, and to browsers if cfg says so. The listener's Addr is that of the first.
func Listen(cfg ListenConfig) (_ Listener, err error) {
	if cfg.Sockets == nil {
		if cfg.Sockets, err = cfg.Bind(); err != nil {
			return nil, err
		}
	}
	if err := cfg.validate(); err != nil {
		return nil, errors.Join(fmt.Errorf("link: listen on %q: %w", cfg.Addr, err), cfg.Sockets.Close())
	}
	l := &listener{cfg: cfg, ready: make(chan Conn), gate: newGate(cfg.Places), conns: map[*quic.Conn]*arrival{}}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	if cfg.Web != nil {
		l.h3 = l.webTransport()
	}
	for _, b := range cfg.Sockets {
		if b.Scheme != "" {
			l.serveBare(b)
			continue
		}
		if err := l.serveQUIC(b.udp); err != nil {
			return nil, errors.Join(fmt.Errorf("link: listen on %q: %w", b.Endpoint, err), l.Close())
		}
		if b.tcp != nil {
			l.webs = append(l.webs, newWebSockets(l, b.tcp))
		}
	}
	return l, nil
}

// quicPort is a UDP socket that is served.
type quicPort struct {
	udp *holder
	tr  *quic.Transport
	ln  *quic.Listener

	unfinished *unfinished
}

func (l *listener) serveQUIC(udp *net.UDPConn) (err error) {
	cfg := &l.cfg
	p := quicPort{unfinished: &unfinished{tooFast: proving(cfg.Unproven)}}
	if p.udp, err = newHolder(udp, l.ctx.Done()); err != nil {
		return err
	}
	p.tr = &quic.Transport{Conn: p.udp, VerifySourceAddress: p.unfinished.mustProve, ConnectionIDLength: connectionID}
	if len(cfg.ResetKey) > 0 {
		key := quic.StatelessResetKey(cfg.ResetKey)
		p.tr.StatelessResetKey = &key
	}
	conf := quicConfig(cfg.IdleTimeout)
	conf.MaxIncomingStreams = 1
	tlsConf := cfg.TLS.Clone()
	tlsConf.NextProtos = []string{cfg.Protocol}
	if cfg.Web != nil {
		allowWebTransport(tlsConf, conf)
	}
	if p.ln, err = p.tr.Listen(tlsConf, l.gate.gated(conf)); err != nil {
		return errors.Join(err, p.tr.Close(), p.udp.Close())
	}
	l.quics = append(l.quics, p)
	l.wg.Go(func() { l.run(p) })
	return nil
}

// proving tells of each handshake that begins whether its client has to show first that it is where it says: so many in a
// second need not.
func proving(unproven int) func(net.Addr) bool {
	var mu sync.Mutex
	left, at := float64(unproven), time.Now()
	return func(net.Addr) bool {
		mu.Lock()
		defer mu.Unlock()
		now := time.Now()
		left, at = min(float64(unproven), left+now.Sub(at).Seconds()*float64(unproven)), now
		if left < 1 {
			return true
		}
		left--
		return false
	}
}

// listener accepts connections of all carriers, and gives them on once their stream is open.
type listener struct {
	// Set before run, then read-only.
	cfg    ListenConfig
	quics  []quicPort
	ctx    context.Context
	cancel context.CancelFunc

	wg    sync.WaitGroup
	ready chan Conn
	gate  *gate
	h3    *webtransport.Server // nil without browsers
	webs  []*webSockets

	mu sync.Mutex
	// Guarded by mu.
	conns   map[*quic.Conn]*arrival // all that are open, to be closed before the transport
	pending []*arrival              // those that nobody has accepted, the oldest first
}

// run accepts connections.
func (l *listener) run(p quicPort) {
	for {
		conn, err := p.ln.Accept(l.ctx)
		if err != nil {
			l.cancel() // the socket may have failed: Accept returns that
			return
		}
		p.unfinished.finish(conn.RemoteAddr())
		a := newArrival(conn)
		if !l.arrive(a) {
			continue
		}
		l.keep(a)
		context.AfterFunc(conn.Context(), p.udp.connect(conn.RemoteAddr()))
		if conn.ConnectionState().TLS.NegotiatedProtocol == l.cfg.Protocol {
			l.wg.Go(func() { l.open(a) })
		} else {
			l.wg.Go(func() { l.openWeb(a) })
		}
	}
}

// keep books a connection over QUIC until it ends.
func (l *listener) keep(a *arrival) {
	l.mu.Lock()
	l.conns[a.conn] = a
	l.mu.Unlock()
	context.AfterFunc(a.conn.Context(), func() {
		l.mu.Lock()
		delete(l.conns, a.conn)
		l.mu.Unlock()
	})
}

// open waits for the client's stream and then for Accept.
func (l *listener) open(a *arrival) {
	ctx, cancel := context.WithTimeout(l.ctx, l.cfg.StreamTimeout)
	defer cancel()
	stream, err := a.conn.AcceptStream(ctx)
	if err != nil {
		l.accepted(a)
		if l.ctx.Err() != nil {
			a.drop(wire.ReasonShutdown, "shutting down")
		} else {
			a.drop(wire.ReasonNoHello, noStream)
		}
		return
	}
	l.hasOpened(a)
	l.give(a, newConn(a.conn, stream, nil))
}

func (l *listener) Accept(ctx context.Context) (Conn, error) {
	select {
	case c := <-l.ready:
		return c, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-l.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Addr() net.Addr { return l.cfg.Sockets[0].addr() }

// Close closes connections before the transport, which sends no close frames of its own.
func (l *listener) Close() error {
	l.cancel()
	var errs []error
	for _, p := range l.quics {
		errs = append(errs, p.ln.Close())
	}
	l.mu.Lock()
	open := slices.Collect(maps.Keys(l.conns))
	l.mu.Unlock()
	for _, c := range open {
		_ = c.CloseWithError(quic.ApplicationErrorCode(wire.ReasonShutdown), "shutting down")
	}
	for _, web := range l.webs {
		errs = append(errs, web.close())
	}
	l.wg.Wait()
	l.gate.players.Close()
	for _, p := range l.quics {
		errs = append(errs, p.tr.Close(), p.udp.Close())
	}
	return errors.Join(append(errs, l.cfg.Sockets.Close())...)
}

// arrival is a connection that has shaken hands.
type arrival struct {
	conn   *quic.Conn                // nil: it came over TCP
	drop   func(wire.Reason, string) // closes it
	opened bool                      // its stream. Guarded by the listener's mu
}

// newArrival is one over QUIC.
func newArrival(conn *quic.Conn) *arrival {
	return &arrival{conn: conn, drop: func(reason wire.Reason, text string) {
		_ = conn.CloseWithError(quic.ApplicationErrorCode(reason), text)
	}}
}

// arrive books a new connection. Without room another one has to go for it; false: there is none, it went itself.
func (l *listener) arrive(a *arrival) bool {
	late := l.book(a)
	if late != nil {
		late.drop(wire.ReasonFull, fmt.Sprintf("too many connections at once: the limit is %d", l.maxPending(a)))
	}
	return late != a
}

// book gives the connection that has to go for a new one, which may be itself: nil if there is room.
func (l *listener) book(a *arrival) (late *arrival) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.isFull(a) {
		i := slices.IndexFunc(l.pending, func(o *arrival) bool { return !o.opened && l.compete(a, o) })
		if i < 0 {
			return a
		}
		late = l.pending[i]
		l.pending = slices.Delete(l.pending, i, i+1)
	}
	l.pending = append(l.pending, a)
	return late
}

// maxPending returns the limit that a connection counts towards.
func (l *listener) maxPending(a *arrival) int {
	if a.conn == nil && l.cfg.MaxPendingTCP > 0 {
		return l.cfg.MaxPendingTCP
	}
	return l.cfg.MaxPending
}

// compete reports whether two connections count towards the same limit.
func (l *listener) compete(a, b *arrival) bool {
	return l.cfg.MaxPendingTCP == 0 || (a.conn == nil) == (b.conn == nil)
}

// isFull reports whether a new connection finds its limit reached. It is called with mu held.
func (l *listener) isFull(a *arrival) bool {
	room := l.maxPending(a)
	if len(l.pending) < room {
		return false
	}

	for _, other := range l.pending {
		if l.compete(a, other) {
			room--
		}
	}
	return room <= 0
}

// accepted takes a connection out of those that nobody has accepted.
func (l *listener) accepted(a *arrival) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pending = slices.DeleteFunc(l.pending, func(o *arrival) bool { return o == a })
}

// dropTCP closes all over TCP that nobody has accepted.
func (l *listener) dropTCP() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.pending {
		if a.conn == nil {
			a.drop(wire.ReasonShutdown, "shutting down")
		}
	}
}

// hasOpened notes that a connection's stream is open; false: it had one.
func (l *listener) hasOpened(a *arrival) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	first := !a.opened
	a.opened = true
	return first
}

// noStream is why a connection ends that only keeps a place.
const noStream = "no stream was opened"

// give passes a connection to Accept.
func (l *listener) give(a *arrival, c Conn) {
	defer l.accepted(a)
	select {
	case l.ready <- c:
	case <-l.ctx.Done():
		a.drop(wire.ReasonShutdown, "shutting down")
	}
}

// tcpArrivals books the connections that it accepts, until they are sessions.
type tcpArrivals struct {
	*net.TCPListener
	l     *listener
	plain bool // the port never has TLS, so any bytes are the application's
}

// abandoned reports whether a client has left while its connection waited to be accepted. Without TLS, a client may
// close its side after its request, and still wait for the answer.
func (t *tcpArrivals) abandoned(c *net.TCPConn) bool {
	if t.plain {
		return false
	}

	hungUp, first := hasHungUp(c)
	return hungUp && (first < 0 || first == tlsHandshake)
}

// aliveEvery lets a connection whose client is gone end about as soon as one of QUIC.
const aliveEvery = 10 * time.Second

// acceptAgain is when to look again if the system has no room for another connection.
const acceptAgain = 10 * time.Millisecond

// fill accepts connections into a backlog, until the port is closed.
func (t *tcpArrivals) fill(waiting *backlog) {
	defer waiting.close()

	failures := filelimit.Reporter{Log: t.l.cfg.Web.Log, Listener: "players"}
	for {
		if waiting.full() && t.l.ctx.Err() == nil {
			time.Sleep(acceptAgain)
			continue
		}

		c, err := t.AcceptTCP()
		switch {
		case err == nil:
			waiting.add(c)
		case errors.Is(err, net.ErrClosed):
			return
		default:
			failures.Report(err)
			time.Sleep(acceptAgain)
		}
	}
}

// each calls meet for each connection, until the port is closed.
func (t *tcpArrivals) each(meet func(*tcpConn)) {
	defer t.l.dropTCP()

	waiting := newBacklog(t.abandoned)
	go t.fill(waiting)

	for c := waiting.next(); c != nil; c = waiting.next() {
		_ = c.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: aliveEvery, Interval: aliveEvery, Count: 2})
		keepLittle(c)

		conn := &tcpConn{TCPConn: c, l: t.l, proxied: within(t.l.cfg.Web.Proxies, addressOf(c.RemoteAddr()))}
		conn.arrival = &arrival{drop: func(wire.Reason, string) { _ = conn.hangUp() }}
		if t.l.arrive(conn.arrival) {
			t.l.gate.admit()
			meet(conn)
		}
	}
}

// tcpConn is a connection over TCP with its place among the arrivals.
type tcpConn struct {
	prompt promptWrites // begun when it carries a WebSocket

	*net.TCPConn
	l       *listener
	arrival *arrival

	proxied bool // the peer is a trusted proxy

	// Set before the connection is a WebSocket.
	secure    bool     // it has TLS
	announced bool     // it started with a PROXY header
	client    net.Addr // as the proxy says; nil: the peer itself

	peeked []byte // Owned by the reader. What was read to find out about the PROXY protocol and TLS, and is read again

	work *gate     // has a place for this one until its first request has come. Then nil
	due  time.Time // of that request
}

// allow gives the client some time for its handshake and its first request.
func (c *tcpConn) allow(d time.Duration) {
	c.due = time.Now().Add(d)
	_ = c.SetDeadline(c.due)
}

// takeTurn waits for a place at the gate. The client's time stands still meanwhile: a busy daemon would otherwise drop
// the handshakes that it has half done.
func (c *tcpConn) takeTurn() {
	if c.work != nil {
		left := time.Until(c.due)
		c.work.begin()
		c.allow(left)
	}
}

// met ends what takeTurn has begun, for good.
func (c *tcpConn) met() {
	if c.work != nil {
		c.work.rest()
		c.work = nil
	}
}

// Read implements net.Conn.
func (c *tcpConn) Read(p []byte) (int, error) {
	if len(c.peeked) > 0 {
		return takeFrom(&c.peeked, p), nil
	}
	if c.prompt.polled() {
		return c.prompt.Read(p)
	}
	c.work.rest()
	defer c.takeTurn()
	return c.TCPConn.Read(p)
}

// Write implements net.Conn.
func (c *tcpConn) Write(p []byte) (int, error) {
	if c.prompt.begun() {
		return c.prompt.Write(p)
	}
	c.work.rest()
	defer c.takeTurn()
	return c.TCPConn.Write(p)
}

// Close implements net.Conn.
func (c *tcpConn) Close() error {
	c.l.accepted(c.arrival)
	return c.hangUp()
}

// hangUp closes the connection, whether or not it is among the arrivals.
func (c *tcpConn) hangUp() error {
	c.prompt.close()
	return c.TCPConn.Close()
}
