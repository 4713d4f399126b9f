package leanlink

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/ipv4"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Net is some UDP sockets with their connections.
type Net struct {
	sockets []*socket
	stop    chan struct{}
	wg      sync.WaitGroup

	mu   sync.Mutex
	last uint32 // number of the last Conn. Guarded by mu.
}

const (
	batch      = 64      // packets that one system call moves
	packetMost = 1500    // bytes
	readBuffer = 4 << 20 // of a socket
	perSocket  = 256     // connections that share a socket and its buffer
)

// New opens enough sockets for so many connections to a server's address. Close ends them.
func New(conns int, server *net.UDPAddr) (*Net, error) {
	network := "udp6"
	if server.IP.To4() != nil {
		network = "udp4"
	}
	n := &Net{stop: make(chan struct{})}
	for range 1 + conns/perSocket {
		udp, err := net.ListenUDP(network, nil)
		if err != nil {
			return nil, errors.Join(fmt.Errorf("leanlink: %w", err), n.Close())
		}
		_ = udp.SetReadBuffer(readBuffer) // the system may allow less
		s := &socket{udp: udp, batch: ipv4.NewPacketConn(udp), conns: map[uint32]*Conn{}}
		for i := range s.out {
			s.out[i].Buffers = [][]byte{make([]byte, 0, packetMost)}
		}
		n.sockets = append(n.sockets, s)
		n.wg.Go(s.read)
	}
	n.wg.Go(n.remind)
	return n, nil
}

// Close closes the sockets after what waits is sent. Connections should be closed before.
func (n *Net) Close() error {
	n.Flush()
	close(n.stop)
	var errs []error
	for _, s := range n.sockets {
		errs = append(errs, s.udp.Close())
	}
	n.wg.Wait()
	return errors.Join(errs...)
}

// Flush sends what connections have written.
func (n *Net) Flush() {
	for _, s := range n.sockets {
		s.flush()
	}
}

// Dial connects to an agent. take gets what comes on the stream, in order, and datagrams; it may write, but keeps nothing
// of p. ended is told why the connection has ended, unless Close did it. Both run on the goroutine that reads the socket.
func (n *Net) Dial(ctx context.Context, remote *net.UDPAddr, conf *tls.Config, take func(p []byte, datagram bool), ended func(error)) (*Conn, error) {
	n.mu.Lock()
	n.last++
	c := &Conn{number: n.last, remote: remote, take: take, ended: ended, confirmed: make(chan struct{})}
	n.mu.Unlock()
	c.socket = n.sockets[int(c.number)%len(n.sockets)]
	c.socket.mu.Lock()
	c.socket.conns[c.number] = c
	c.socket.mu.Unlock()
	if err := c.greet(ctx, conf); err != nil {
		c.socket.mu.Lock()
		delete(c.socket.conns, c.number)
		c.socket.mu.Unlock()
		return nil, fmt.Errorf("leanlink: dial %s: %w", remote, err)
	}
	return c, nil
}

// remind sends, each millisecond, acknowledgements that must not wait longer, and what nobody has flushed.
func (n *Net) remind() {
	tick := time.Tick(time.Millisecond)
	for rounds := 0; ; rounds++ {
		select {
		case <-n.stop:
			return
		case now := <-tick:
			for _, s := range n.sockets {
				s.acknowledge(now)
				if rounds%64 == 0 {
					s.repeat(now)
				}
				s.flush()
			}
		}
	}
}

// socket is one UDP socket, which many connections share.
type socket struct {
	udp   *net.UDPConn
	batch *ipv4.PacketConn

	turn sync.Mutex // held while packets that came are handled

	mu sync.Mutex // Guards what follows. Taken after that of a Conn.

	conns  map[uint32]*Conn
	owing  []reminder // in the order of their times
	out    [batch]ipv4.Message
	queued int
}

// reminder is a Conn that owes an acknowledgement at a time.
type reminder struct {
	c  *Conn
	at time.Time
}

func (s *socket) remind(c *Conn, at time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.owing = append(s.owing, reminder{c, at})
}

// acknowledge sends the acknowledgements that are due.
func (s *socket) acknowledge(now time.Time) {
	s.mu.Lock()
	n := 0
	for n < len(s.owing) && !s.owing[n].at.After(now) {
		n++
	}
	due := append([]reminder(nil), s.owing[:n]...)
	s.owing = append(s.owing[:0], s.owing[n:]...)
	s.mu.Unlock()
	for _, r := range due {
		r.c.mu.Lock()
		if r.c.owes > 0 && !r.c.over && r.c.ackAt.Equal(r.at) {
			r.c.send(nil)
		}
		r.c.mu.Unlock()
	}
}

// repeat sends again what was not acknowledged for long.
func (s *socket) repeat(now time.Time) {
	s.mu.Lock()
	conns := slices.AppendSeq(make([]*Conn, 0, len(s.conns)), maps.Values(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		c.mu.Lock()
		if !c.over && len(c.pieces) > 0 {
			c.repeat(func(p *piece) bool { return now.Sub(p.at) > repeatAfter })
		}
		c.mu.Unlock()
	}
}

// queue has a packet sent by the next flush.
func (s *socket) queue(to *net.UDPAddr, b []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := &s.out[s.queued]
	m.Addr, m.Buffers[0] = to, append(m.Buffers[0][:0], b...)
	if s.queued++; s.queued == len(s.out) {
		s.flushLocked()
	}
}

func (s *socket) flush() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.flushLocked()
}

// flushLocked sends the queue. What the system does not take is lost, like a packet on its way.
func (s *socket) flushLocked() {
	for rest := s.out[:s.queued]; len(rest) > 0; {
		n, err := s.batch.WriteBatch(rest, 0)
		if err != nil {
			n = 1
		}
		rest = rest[n:]
	}
	s.queued = 0
}

// read takes packets until the socket is closed.
func (s *socket) read() {
	in := make([]ipv4.Message, batch)
	for i := range in {
		in[i].Buffers = [][]byte{make([]byte, packetMost)}
	}
	for {
		n, err := s.batch.ReadBatch(in, 0)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		s.turn.Lock()
		for i := range in[:n] {
			s.packet(in[i].Buffers[0][:in[i].N])
		}
		s.turn.Unlock()
		s.flush()
	}
}

// packet passes what one UDP packet has to its connection.
func (s *socket) packet(b []byte) {
	long := len(b) > 6+idLen && b[0]&longHeader != 0
	id := b[min(1, len(b)):]
	if long {
		id = b[6:]
	}
	if len(id) < idLen {
		return
	}
	s.mu.Lock()
	c := s.conns[binary.BigEndian.Uint32(id)]
	s.mu.Unlock()
	switch {
	case c == nil:
	case long:
		c.greeted(b)
	default:
		c.packet(b)
	}
}

// Stream splits what a client reads from an agent into frames, over any carrier. It copies only a frame that has come in part.
type Stream struct {
	Frames uint64 // so far, which is what heartbeats acknowledge
	rest   []byte
}

// Take calls frame for each whole frame that b has or completes, until it fails. frame returns the length of the frame at the front of its
// argument, or fields.ErrShort. A datagram has only whole frames, and they are not counted.
func (s *Stream) Take(b []byte, datagram bool, frame func([]byte) (int, error)) error {
	if datagram {
		s = &Stream{}
	} else if len(s.rest) > 0 {
		s.rest = append(s.rest, b...)
		b = s.rest
	}
	for ; len(b) > 0; s.Frames++ {
		n, err := frame(b)
		if err != nil && (datagram || !errors.Is(err, fields.ErrShort)) {
			return err
		} else if err != nil {
			break
		}
		b = b[n:]
	}
	s.rest = append(s.rest[:0], b...)
	return nil
}

// Refusal returns the error that a frame means for a client that expects everything to succeed; nil for other frames.
func Refusal(f wire.Frame) error {
	switch f := f.(type) {
	case *wire.ClientEject:
		return fmt.Errorf("ejected: %d %s", f.Reason, f.Text)
	case *wire.ClientRefused:
		return fmt.Errorf("refused: %w: %s", f.Code, f.Text)
	case *wire.ClientSchema:
		return errors.New("the server is of another build: its schema differs")
	}
	return nil
}
