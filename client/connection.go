package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

const (
	// readBuffer is how much is read from the stream at once.
	readBuffer = 32 << 10
	// maxPending is how many bytes may wait for an agent that does not read, before the session ends.
	maxPending = 16 << 20
	// maxDatagrams is how many datagrams may wait to be sent, or to be handled. More are dropped.
	maxDatagrams = 128
	// idleTime is how long the loop may be silent before the connection sends heartbeats itself. The loop sends one every two seconds.
	// After 2.5 s, a second login may take the player's place.
	idleTime = 2250 * time.Millisecond
	// restSlack is how long after a rest the loop's heartbeat may take, before the connection sends one.
	restSlack = 500 * time.Millisecond
	// maxHeartbeats is how many of these heartbeats follow each other, so that a game may load a level, but not hang for ever.
	maxHeartbeats = int(5*time.Minute/idleTime) + 1
	// goodbyeTime is how long Close waits for an agent that does not read.
	goodbyeTime = 500 * time.Millisecond
	// lastWordsTime is how long it waits for the agent to take the game's last requests.
	lastWordsTime = 3 * time.Second
)

var errBehind = errors.New("the agent does not read")

// connection carries a session's frames over a transport.Conn, on goroutines of its own, so that the loop never waits
// for the network. It knows nothing of the session beyond the functions that it is made with.
type connection struct {
	// Set by newConnection, then read-only.
	conn    transport.Conn
	loop    *loop.Loop
	receive func(b []byte, datagram bool, at int64) // called on the loop
	lost    func(err error)                         // called on any goroutine when the connection has ended
	cancel  context.CancelFunc
	work    sync.WaitGroup
	wake    chan struct{} // tells the writer that there is something to do
	written chan struct{} // closed when the writer has returned
	read    chan struct{} // closed when the stream from the agent has ended

	mu        sync.Mutex
	stream    []byte   // Guarded by mu.
	datagrams [][]byte // Guarded by mu.
	received  uint64   // Guarded by mu. Frames for a heartbeat to acknowledge; 0: heartbeats have not begun
	last      bool     // Guarded by mu. Nothing follows
	failed    bool     // Guarded by mu. Writing has failed

	restsUntil time.Time // Guarded by mu. The agent expects no heartbeat before
}

var _ repository.Line = (*connection)(nil)

// newConnection starts the goroutines of a connection. They end with it, or by Close.
func newConnection(
	conn transport.Conn, loop *loop.Loop, receive func(b []byte, datagram bool, at int64), lost func(err error),
) *connection {
	c := &connection{conn: conn, loop: loop, receive: receive, lost: lost, wake: make(chan struct{}, 1), written: make(chan struct{}), read: make(chan struct{})}
	ctx, cancel := context.WithCancel(context.Background())
	c.cancel = cancel
	c.work.Go(func() {
		defer close(c.read)
		c.readStream(ctx)
		_, _ = io.Copy(io.Discard, conn) // until either end closes it
	})
	c.work.Go(c.write)
	if conn.Datagrams() {
		c.work.Go(func() { c.readDatagrams(ctx) })
	}
	return c
}

// readStream passes the stream to the loop, and reads on when the loop has taken it: an agent does not send to a game that does not
// Poll. It stops waiting when ctx ends, since the loop itself may be closing the connection.
func (c *connection) readStream(ctx context.Context) {
	buf := make([]byte, readBuffer)
	taken := make(chan struct{}, 1)
	for {
		n, err := c.conn.Read(buf)
		if n > 0 {
			at := c.loop.Now()
			c.endRest()
			ok := c.loop.Post(func() {
				c.receive(buf[:n], false, at)
				taken <- struct{}{}
			})
			if !ok {
				return
			}
			select {
			case <-taken:
			case <-ctx.Done():
				return
			}
		}
		if err != nil {
			if errors.Is(err, io.EOF) {
				err = io.ErrUnexpectedEOF
			}
			c.lost(err)
			return
		}
	}
}

// endRest forgets a rest when something arrives. That may be a probe, which a game that does not Poll would not answer.
// If the rest goes on, the loop says so again.
func (c *connection) endRest() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.restsUntil = time.Time{}
}

// readDatagrams passes datagrams to the loop.
func (c *connection) readDatagrams(ctx context.Context) {
	slots := make(chan struct{}, maxDatagrams)
	for {
		b, err := c.conn.ReceiveDatagram(ctx)
		if err != nil {
			return
		}
		at := c.loop.Now()
		select {
		case slots <- struct{}{}:
		default:
			continue
		}
		ok := c.loop.Post(func() {
			<-slots
			c.receive(b, true, at)
		})
		if !ok {
			return
		}
	}
}

// Send queues output, which the connection owns from then on.
func (c *connection) Send(out repository.Output) {
	c.mu.Lock()
	c.received = out.Received
	if out.Rest > 0 {
		c.restsUntil = time.Now().Add(out.Rest + restSlack)
	} else if len(out.Stream) > 0 {
		c.restsUntil = time.Time{}
	}
	if len(out.Stream) == 0 && len(out.Datagrams) == 0 {
		c.mu.Unlock()
		return
	}
	behind := len(c.stream)+len(out.Stream) > maxPending
	if !c.failed && !behind {
		c.stream = append(c.stream, out.Stream...)
		c.datagrams = append(c.datagrams, out.Datagrams...)
		c.datagrams = c.datagrams[max(0, len(c.datagrams)-maxDatagrams):]
	}
	c.mu.Unlock()
	c.wakeWriter()
	if behind {
		c.lost(errBehind)
	}
}

// Close sends what is queued and ends the connection, and with it the session.
func (c *connection) Close() {
	c.mu.Lock()
	c.last = true
	c.mu.Unlock()
	c.wakeWriter()
	select {
	case <-c.written:
	case <-time.After(goodbyeTime):
	}
	c.end(transport.Goodbye)
}

// awaitAgent waits until the agent has closed the connection after a goodbye, and has therefore read everything before it. QUIC drops
// what is unread when the client closes first.
func (c *connection) awaitAgent() {
	c.cancel()
	select {
	case <-c.read:
	case <-time.After(lastWordsTime):
	}
}

// abandon ends the connection. The session goes on with another one.
func (c *connection) abandon() {
	c.mu.Lock()
	c.last, c.stream, c.datagrams = true, nil, nil
	c.mu.Unlock()
	c.wakeWriter()
	c.end("there is another connection")
}

func (c *connection) end(why string) {
	c.cancel()
	_ = c.conn.Close(0, why) // it may have ended already
	c.work.Wait()
}

func (c *connection) wakeWriter() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// write writes what Send has queued, all of it at once, until Close or an error.
func (c *connection) write() {
	defer close(c.written)
	var spare []byte
	heartbeats := 0
	idle := time.NewTimer(idleTime)
	defer idle.Stop()
	for {
		c.mu.Lock()
		stream, datagrams, last := c.stream, c.datagrams, c.last
		c.stream, c.datagrams = spare[:0], nil
		c.mu.Unlock()
		for _, d := range datagrams {
			_ = c.conn.SendDatagram(d) // a lost one is repeated on the stream
		}
		if len(stream) > 0 {
			if _, err := c.conn.Write(stream); err != nil {
				c.mu.Lock()
				c.failed, c.stream, c.datagrams = true, nil, nil
				c.mu.Unlock()
				c.lost(err)
				return
			}
		}
		spare = stream
		if last {
			return
		}
		if len(stream)+len(datagrams) > 0 {
			continue
		}
		if c.awaitOutput(idle) {
			heartbeats = 0
		} else if heartbeats++; heartbeats <= maxHeartbeats {
			c.heartbeat()
		}
	}
}

// awaitOutput waits until the writer is woken. It returns false if the loop's heartbeat is overdue before that.
func (c *connection) awaitOutput(idle *time.Timer) bool {
	for wait := idleTime; wait > 0; {
		idle.Reset(wait)
		select {
		case <-c.wake:
			return true
		case <-idle.C:
		}

		c.mu.Lock()
		wait = min(time.Until(c.restsUntil), idleTime/2) // the rest may end early
		c.mu.Unlock()
	}
	return false
}

// heartbeat queues the heartbeat that the loop would have sent.
func (c *connection) heartbeat() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.received > 0 {
		c.stream = wire.AppendFrame(c.stream, &wire.ClientHeartbeat{Frames: c.received})
	}
}

// Carrier is what a connection is carried by.
type Carrier string

const (
	QUIC      Carrier = "quic"      // in UDP. What gets lost holds up nothing else, and latest values need not arrive
	WebSocket Carrier = "websocket" // in TCP, with TLS, for networks that block UDP
)

// dial returns how connections are made.
func (c Carrier) dial(d *Dialer) (func(context.Context, string, transport.DialConfig) (transport.Conn, error), error) {
	switch c {
	case "":
		return func(ctx context.Context, addr string, cfg transport.DialConfig) (transport.Conn, error) {
			return transport.DialAny(ctx, d, addr, cfg)
		}, nil
	case QUIC:
		return d.Dial, nil
	case WebSocket:
		return transport.DialTLS, nil
	}
	return nil, fmt.Errorf("client: dial: %w: carrier %q", ErrConfig, c)
}

// reaches returns an error if an address is a URL that is invalid, or cannot be dialed by this carrier.
func (c Carrier) reaches(addr string) error {
	if !transport.IsURL(addr) {
		return nil
	}
	if _, err := transport.ParseURL(addr); err != nil {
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
	u, err := transport.ParseURL(dialed[0])
	if err != nil || transport.IsURL(addr) || slices.Contains(dialed, addr) {
		return addr
	}
	u.Host = addr
	return u.String()
}

// Carrier returns what carries the connection, or the last one if it is lost.
func (r *Repository) Carrier() Carrier { return r.carrier }

// Pinned returns the TLS configuration for a server with a certificate of its own. It trusts only the one with this SHA-256, and those that
// it has signed: one pin holds for all daemons of a cluster. A daemon writes the pin to its data directory, in hex.
func Pinned(pin [32]byte) *tls.Config { return transport.Pinned(pin) }
