package leanlink

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go/quicvarint"

	"github.com/otpd/otpd/internal/transport"
	"github.com/otpd/otpd/wire"
)

// firstNumber is that of a Conn's first packet. quic-go has used some numbers below it.
const firstNumber = 64

// ackDelay is how long a packet may wait for its acknowledgement, and repeatAfter how long one of ours may. Both are as in
// quic-go.
const (
	ackDelay    = 25 * time.Millisecond
	repeatAfter = 300 * time.Millisecond
)

// Conn is one connection. Read and ReceiveDatagram return nothing: see Net.Dial.
type Conn struct {
	// Set by Dial, then read-only.
	socket    *socket
	number    uint32
	remote    *net.UDPAddr
	take      func(p []byte, datagram bool)
	ended     func(error)
	datagrams bool

	greeting  atomic.Pointer[handshake] // nil after it
	confirmed chan struct{}

	in  direction // Owned by the socket's reader from begin on.
	had uint64    // Owned by the socket's reader: bytes of the stream
	// ahead has what came too early, by offset. Owned by the socket's reader.
	ahead map[uint64][]byte

	mu sync.Mutex
	// Guarded by mu.
	began, closed, over bool
	early               [][]byte // packets that came before the keys
	server              []byte   // the server's connection id
	ids                 uint32
	out                 direction
	sent                uint64 // bytes of the stream
	pieces              []piece
	came                ranges
	owes                int       // packets that want to be acknowledged
	ackAt               time.Time // when at the latest
	buf, plain          []byte
}

// direction is the protection of what one side sends.
type direction struct {
	header cipher.Block // hides packet numbers, in all key phases
	now    *packetKeys
	after  *packetKeys // of the next phase
	before *packetKeys // of the last phase; may be nil
	phase  byte        // keyPhase or 0
	number uint64      // of the next packet
	nonce  [12]byte
	mask   [16]byte
}

func newDirection(secret []byte, number uint64) direction {
	keys := newPacketKeys(secret)
	return direction{header: must(aes.NewCipher(expand(secret, "quic hp", 16))), now: keys, after: keys.next(), number: number}
}

// roll begins the next key phase.
func (d *direction) roll() {
	d.before, d.now, d.after, d.phase = d.now, d.after, d.after.next(), d.phase^keyPhase
}

// Bits of the first byte of a packet (RFC 9000, 17.3.1).
const (
	fixedBit  = 0x40
	keyPhase  = 0x04
	lenBits   = 0x03
	protected = 0x1f
)

// piece is a part of the stream that the server has not acknowledged.
type piece struct {
	number uint64 // of the packet
	offset uint64
	b      []byte
	at     time.Time
}

// begin takes over after the handshake.
func (c *Conn) begin(client, server []byte) {
	in, out := newDirection(server, 0), newDirection(client, firstNumber)
	c.socket.turn.Lock() // the reader is elsewhere
	defer c.socket.turn.Unlock()
	c.mu.Lock()
	early := c.early
	c.in, c.out, c.began, c.early = in, out, true, nil
	c.mu.Unlock()
	for _, b := range early {
		c.packet(b)
	}
}

// confirm notes that the server has all of the handshake.
func (c *Conn) confirm() {
	select {
	case <-c.confirmed:
	default:
		close(c.confirmed)
	}
}

func (c *Conn) receive(b []byte, datagram bool) {
	if len(b) > 0 {
		c.take(b, datagram)
	}
}

// packet takes a packet that is not of the handshake. It runs on the socket's reader.
func (c *Conn) packet(b []byte) {
	c.mu.Lock()
	if !c.began {
		c.early = append(c.early, append([]byte(nil), b...))
		c.mu.Unlock()
		return
	}
	over := c.over
	c.mu.Unlock()
	number, payload, err := c.open(b)
	if err != nil || over {
		return // it may be from before or after the connection
	}
	c.mu.Lock()
	gap := len(c.came) > 0 && number > c.came[len(c.came)-1].to+1
	fresh := c.came.add(number)
	c.mu.Unlock()
	if !fresh {
		return
	}
	eliciting, err := c.handle(payload)
	if err != nil {
		c.fail(err)
		return
	}
	if eliciting {
		c.owe(gap)
	}
}

// fail ends the connection.
func (c *Conn) fail(err error) {
	c.mu.Lock()
	first := !c.over && !c.closed
	c.over = true
	c.mu.Unlock()
	if first {
		c.ended(err)
	}
}

// owe notes that the server waits for an acknowledgement. The second packet is acknowledged at once, like one after a gap.
func (c *Conn) owe(gap bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.owes++; c.owes > 1 || gap {
		c.send(nil)
		return
	}
	c.ackAt = time.Now().Add(ackDelay)
	c.socket.remind(c, c.ackAt)
}

// open removes the protection of a packet, in place.
func (c *Conn) open(b []byte) (number uint64, payload []byte, err error) {
	const at = 1 + idLen
	d := &c.in
	if len(b) < at+4+aesBlock {
		return 0, nil, errFrame
	}
	d.header.Encrypt(d.mask[:], b[at+4:at+4+aesBlock])
	b[0] ^= d.mask[0] & protected
	n := int(b[0]&lenBits) + 1
	short := uint64(0)
	for i := range n {
		b[at+i] ^= d.mask[1+i]
		short = short<<8 | uint64(b[at+i])
	}
	number = whole(d.number, short, n)
	keys := d.now
	other := b[0]&keyPhase != d.phase
	if other && number < d.number && d.before != nil {
		keys, other = d.before, false
	} else if other {
		keys = d.after
	}
	payload, err = keys.aead.Open(b[at+n:at+n], keys.nonce(&d.nonce, number), b[at+n:], b[:at+n])
	if err != nil {
		return 0, nil, err
	}
	d.number = max(d.number, number+1)
	if other {
		c.mu.Lock()
		d.roll()
		c.out.roll()
		c.mu.Unlock()
	}
	return number, payload, nil
}

// whole completes the last n bytes of a packet's number to what is nearest to the number that is expected (RFC 9000, A.3).
func whole(expected, short uint64, n int) uint64 {
	size := uint64(1) << (8 * n)
	number := expected&^(size-1) | short
	switch {
	case number+size/2 <= expected:
		return number + size
	case number > expected+size/2 && number >= size:
		return number - size
	}
	return number
}

const (
	aesBlock  = 16
	numberLen = 2
)

// send sends a packet with an acknowledgement, if one is owed, and a part of the stream or another frame. The caller holds mu.
func (c *Conn) send(frame []byte) {
	plain := c.plain[:0]
	if c.owes > 0 {
		c.owes = 0
		plain = c.came.appendAck(plain)
	}
	plain = append(plain, frame...)
	c.plain = plain
	d := &c.out
	b := append(c.buf[:0], fixedBit|d.phase|(numberLen-1))
	b = append(b, c.server...)
	b = binary.BigEndian.AppendUint16(b, uint16(d.number))
	header := len(b)
	b = d.now.aead.Seal(b, d.now.nonce(&d.nonce, d.number), plain, b)
	d.number++
	at := header - numberLen
	d.header.Encrypt(d.mask[:], b[at+4:at+4+aesBlock])
	b[0] ^= d.mask[0] & protected
	for i := range numberLen {
		b[at+i] ^= d.mask[1+i]
	}
	c.buf = b
	c.socket.queue(c.remote, b)
}

// sendPiece sends a part of the stream, and keeps it until it is acknowledged. The caller holds mu.
func (c *Conn) sendPiece(offset uint64, p []byte) {
	c.pieces = append(c.pieces, piece{c.out.number, offset, p, time.Now()})
	var frame [frameRoom]byte
	b := append(frame[:0], frameStream|streamOffset, 0)
	b = quicvarint.Append(b, offset)
	c.send(append(b, p...))
}

// repeat sends those parts of the stream again that are lost. The caller holds mu.
func (c *Conn) repeat(lost func(*piece) bool) {
	var again []piece
	keep := c.pieces[:0]
	for i := range c.pieces {
		if lost(&c.pieces[i]) {
			again = append(again, c.pieces[i])
		} else {
			keep = append(keep, c.pieces[i])
		}
	}
	c.pieces = keep
	for _, p := range again {
		c.sendPiece(p.offset, p.b)
	}
}

const (
	frameRoom = 1200
	pieceMost = 1000 // bytes of the stream in a packet
)

// Write sends whole frames. They leave with the next Flush of the Net, or a millisecond later.
func (c *Conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.over {
		return 0, net.ErrClosed
	}
	for rest := p; len(rest) > 0; {
		n := min(len(rest), pieceMost)
		c.sendPiece(c.sent, append([]byte(nil), rest[:n]...))
		c.sent += uint64(n)
		rest = rest[n:]
	}
	return len(p), nil
}

// SendDatagram sends p, which has at most transport.MaxDatagram bytes.
func (c *Conn) SendDatagram(p []byte) error {
	if len(p) > transport.MaxDatagram || !c.datagrams {
		return fmt.Errorf("leanlink: send datagram of %d bytes: %w", len(p), transport.ErrTooLarge)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.over {
		return net.ErrClosed
	}
	var frame [frameRoom]byte
	c.send(append(append(frame[:0], frameDatagram), p...))
	return nil
}

// Close tells the server the reason.
func (c *Conn) Close(reason wire.Reason, text string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || !c.began {
		return nil
	}
	if !c.over {
		b := quicvarint.Append([]byte{frameCloseApp}, uint64(reason))
		b = quicvarint.Append(b, uint64(len(text)))
		c.send(append(b, text...))
	}
	c.closed, c.over = true, true
	return nil
}

func (c *Conn) TryWrite(p []byte) bool {
	_, _ = c.Write(p) // its reader knows the error
	return true
}

func (c *Conn) Read([]byte) (int, error)                        { return 0, errors.ErrUnsupported }
func (c *Conn) ReceiveDatagram(context.Context) ([]byte, error) { return nil, errors.ErrUnsupported }
func (c *Conn) Datagrams() bool                                 { return c.datagrams }
func (c *Conn) RemoteAddr() net.Addr                            { return c.remote }
func (c *Conn) LocalAddr() net.Addr                             { return c.socket.udp.LocalAddr() }
