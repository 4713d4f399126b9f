package transport

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	mrand "math/rand/v2"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/wire"
)

// Close codes of a WebSocket (RFC 6455, 7.4).
const (
	wsNormal = 1000
	// wsReason is the code for reason 0 of an eject; the others follow. Codes from 4000 on are free for such.
	wsReason = 4000
)

// webSocketConn is a Conn over a WebSocket. Its binary messages are pieces of the stream, cut anywhere.
type webSocketConn struct {
	// What each write uses comes first, in one cache line.
	conn    io.ReadWriter // with TLS, if there is any
	prompt  *promptWrites // of below; nil: writes wait
	writing sync.Mutex
	closed  atomic.Pointer[ClosedError] // by either end
	client  bool                        // this end is the client's

	below net.Conn // what carries it
	ended func()   // when it is closed; nil: nobody asks

	polled  atomic.Pointer[Polled] // nil: Read waits
	ponging atomic.Bool            // a goroutine is sending the pong of a polled connection

	in         wsReader // Owned by the reader
	controlled bool     // Owned by the reader. A control frame has come
	early      []byte   // Owned by the reader. What came behind the handshake
	unread     []byte   // Owned by the reader. See Unread

	page  bool       // the client is a web page
	pings *pagePings // Owned by the reader. nil: see PingPage

	restsUntil atomic.Pointer[time.Time] // see LetPageRest
}

// DialWebSocket connects to an agent by WebSocket: ws://host:port/, or wss:// with that TLS configuration; nil: the system's roots.
func DialWebSocket(ctx context.Context, url string, tlsConf *tls.Config) (Conn, error) {
	return dialWebSocket(ctx, url, DialConfig{TLS: tlsConf}, nil)
}

func dialWebSocket(ctx context.Context, url string, cfg DialConfig, header http.Header) (*webSocketConn, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http"+strings.TrimPrefix(url, "ws"), nil)
	if err != nil {
		return nil, fmt.Errorf("link: dial %s: %w", url, err)
	}
	if header != nil {
		r.Header = header.Clone()
	}
	c, err := reach(r, cfg)
	if err == nil {
		err = c.ask(r)
	}
	if err != nil {
		return nil, fmt.Errorf("link: dial %s: %w", url, err)
	}
	return c, nil
}

// reach connects to where a request goes.
func reach(r *http.Request, cfg DialConfig) (*webSocketConn, error) {
	if r.URL.Scheme != "https" {
		below, err := dialTurns(r)
		return &webSocketConn{conn: below, below: below, client: true}, err
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12} // a proxy may have nothing newer
	if cfg.TLS != nil {
		conf = cfg.TLS.Clone()
	}
	conf.ServerName = cmp.Or(conf.ServerName, r.URL.Hostname())
	returns := cfg.Tickets.offerWeb(conf)
	conn, err := shakeHands(r, conf)
	if err == nil && returns && !conn.ConnectionState().DidResume {
		_ = conn.Close()
		refused(conf)
		conn, err = shakeHands(r, conf)
	}
	if err != nil {
		return nil, err
	}
	return &webSocketConn{conn: conn, below: conn.NetConn(), client: true}, nil
}

// shakeHands connects with TLS.
func shakeHands(r *http.Request, conf *tls.Config) (*tls.Conn, error) {
	below, err := dialTurns(r)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(below, conf)
	if err := conn.HandshakeContext(r.Context()); err != nil {
		_ = below.Close()
		return nil, err
	}
	return conn, nil
}

// ask asks for a WebSocket (RFC 6455, 4.1). Without one the connection is closed.
func (c *webSocketConn) ask(r *http.Request) error {
	key := make([]byte, 16)
	_, _ = rand.Read(key) // never fails
	r.Header.Set("Connection", "Upgrade")
	r.Header.Set("Upgrade", "websocket")
	r.Header.Set("Sec-WebSocket-Version", "13")
	r.Header.Set("Sec-WebSocket-Key", base64.StdEncoding.EncodeToString(key))
	goesOn := context.AfterFunc(r.Context(), func() { _ = c.below.Close() })
	in := bufio.NewReader(c.conn)
	err := r.Write(c.conn)
	var answer *http.Response
	if err == nil {
		answer, err = http.ReadResponse(in, r)
	}
	switch {
	case !goesOn():
		return r.Context().Err()
	case err == nil && (answer.StatusCode != http.StatusSwitchingProtocols || answer.Header.Get("Sec-WebSocket-Accept") != wsAccept(r.Header.Get("Sec-WebSocket-Key"))):
		err = fmt.Errorf("no WebSocket there: %s", answer.Status)
	}
	if err != nil {
		_ = c.below.Close()
		return err
	}
	c.early, _ = in.Peek(in.Buffered())
	c.below.(*turns).over = true
	return nil
}

// wsAccept is the answer to a client's key (RFC 6455, 4.2.2).
func wsAccept(key string) string {
	sum := sha1.Sum([]byte(key + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"))
	return base64.StdEncoding.EncodeToString(sum[:])
}

func (c *webSocketConn) Read(p []byte) (int, error) {
	if len(c.unread) > 0 {
		return takeFrom(&c.unread, p), nil
	}

	for {
		n, err := c.receive(p)
		if n = c.take(p[:n]); n > 0 {
			return n, nil
		}
		if closed := c.closed.Load(); closed != nil {
			return 0, closed
		}
		if err != nil {
			return 0, err
		}
	}
}

// receive reads what comes, with the headers of WebSocket frames. Nothing comes after the end.
func (c *webSocketConn) receive(p []byte) (n int, err error) {
	if len(c.early) > 0 {
		n = takeFrom(&c.early, p)
	} else {
		n, err = c.conn.Read(p)
	}
	if closed := c.closed.Load(); closed != nil {
		return 0, closed
	}
	return n, err
}

// take takes what came, and returns how much of it is the stream, at the beginning of p.
func (c *webSocketConn) take(p []byte) (n int) {
	for rest := p; len(rest) > 0; {
		stream, more, kind, err := c.in.take(rest)
		n += copy(p[n:], stream)
		c.controlled = c.controlled || kind != 0
		if c.pings != nil {
			c.pings.heard(len(stream), kind)
		}
		if rest = more; c.ends(kind, err) {
			break
		}
	}
	return n
}

// ends does what a control frame or an error asks for, and reports whether it ends the connection.
func (c *webSocketConn) ends(kind byte, err error) bool {
	switch {
	case err != nil:
		_ = c.Close(wire.ReasonBadType, err.Error())
	case kind == wsClose:
		c.close(closedByPeer(c.in.control), wsNormal)
	case kind == wsPing:
		c.pong(c.in.control)
		return false
	default:
		return false
	}
	return true
}

// pong answers a ping. A Poller must not wait for a peer that does not read, whose further pings stay unanswered meanwhile.
func (c *webSocketConn) pong(p []byte) {
	if c.polled.Load() == nil {
		_ = c.frame(wsPong, p)
	} else if !c.tryFrame(wsPong, p) && !c.ponging.Swap(true) {
		go func(p []byte) {
			_ = c.frame(wsPong, p)
			c.ponging.Store(false)
		}(slices.Clone(p))
	}
}

// closedByPeer reads a close frame: a code and a text, or nothing.
func closedByPeer(p []byte) *ClosedError {
	closed := &ClosedError{Remote: true}
	if len(p) >= 2 {
		closed.Text = string(p[2:])
		if code := binary.BigEndian.Uint16(p); code >= wsReason {
			closed.Reason = wire.Reason(code - wsReason)
		}
	}
	return closed
}

func (c *webSocketConn) Write(p []byte) (int, error) { return c.writePieces(p, pieceSize(len(p))) }

// writePieces writes p as binary messages of at most size bytes.
func (c *webSocketConn) writePieces(p []byte, size int) (int, error) {
	buf := wsBuffers.Get().(*[]byte)
	defer wsBuffers.Put(buf)
	*buf = c.appendPieces((*buf)[:0], p, size)
	if err := c.sendRecords(*buf, size+wsHeaderMax); err != nil {
		if errors.Is(err, os.ErrDeadlineExceeded) {
			_ = c.below.Close() // a part of the frame may have left, so the peer would take the next frame for its rest
		}
		if closed := c.closed.Load(); closed != nil {
			err = closed
		}
		return 0, fmt.Errorf("link: write: %w: %w", net.ErrClosed, err)
	}
	return len(p), nil
}

// wsBuffers are for frames that are being written.
var wsBuffers = sync.Pool{New: func() any { return new([]byte) }}

// frame writes a frame as a whole, so that it needs one system call.
func (c *webSocketConn) frame(kind byte, p []byte) error {
	buf := wsBuffers.Get().(*[]byte)
	defer wsBuffers.Put(buf)
	*buf = c.appendFrame((*buf)[:0], kind, p)
	return c.send(*buf)
}

// send writes whole frames.
func (c *webSocketConn) send(b []byte) error { return c.sendRecords(b, writeOnce) }

// sendRecords is send with TLS records of at most size bytes.
func (c *webSocketConn) sendRecords(b []byte, size int) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	for piece := range slices.Chunk(b, writeOnce) {
		if err := c.writeRecords(piece, size); err != nil {
			return err
		}
		if c.prompt != nil {
			if err := c.prompt.flush(); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeOnce is how much is given to TLS at once: what one of its records holds.
const writeOnce = 16 << 10

func (c *webSocketConn) appendFrame(b []byte, kind byte, p []byte) []byte {
	var mask *[4]byte
	if c.client {
		mask = new([4]byte)
		binary.LittleEndian.PutUint32(mask[:], mrand.Uint32())
	}
	return appendWSFrame(b, kind, p, mask)
}

// TryWrite takes what it can give to the system without waiting.
func (c *webSocketConn) TryWrite(p []byte) bool { return c.tryFrame(wsBinary, p) }

func (c *webSocketConn) tryFrame(kind byte, p []byte) bool {
	sealed := c.trySeal(kind, p)
	if sealed && c.prompt != nil {
		c.sendSealed()
	}
	return sealed
}

// trySeal frames and encrypts p for sendSealed. It returns false if that would have to wait for earlier output.
func (c *webSocketConn) trySeal(kind byte, p []byte) bool {
	switch {
	case c.closed.Load() != nil:
		return true // Read has told
	case c.prompt == nil || len(p) > writeOnce/2 || !c.writing.TryLock():
		return false
	}
	defer c.writing.Unlock()
	if !c.prompt.send() {
		return false
	}
	buf := wsBuffers.Get().(*[]byte)
	defer wsBuffers.Put(buf)
	if kind == wsBinary {
		*buf = c.appendPieces((*buf)[:0], p, smallestPiece)
	} else {
		*buf = c.appendFrame((*buf)[:0], kind, p)
	}
	_ = c.writeRecords(*buf, smallestPiece+wsHeaderMax) // after an error Read ends, too
	return true
}

// sendSealed gives the sealed records to the system. If that has no room for all of them, a goroutine waits for it.
func (c *webSocketConn) sendSealed() {
	if !c.prompt.send() {
		go func() {
			c.writing.Lock()
			defer c.writing.Unlock()
			_ = c.prompt.flush()
		}()
	}
}

func (c *webSocketConn) Datagrams() bool { return false }

func (c *webSocketConn) SendDatagram([]byte) error {
	return fmt.Errorf("link: send datagram: %w", ErrNoDatagrams)
}

func (c *webSocketConn) ReceiveDatagram(context.Context) ([]byte, error) {
	return nil, fmt.Errorf("link: receive datagram: %w", ErrNoDatagrams)
}

// Close does not wait for the peer, which gets its reason as far as it reads.
func (c *webSocketConn) Close(reason wire.Reason, text string) error {
	code := uint16(wsNormal)
	if reason != 0 {
		code = wsReason + uint16(reason)
	}
	c.close(&ClosedError{Reason: reason, Text: text}, code)
	return nil
}

// close says once that the connection ends, and gives the peer a moment to read it and to close the connection itself.
func (c *webSocketConn) close(why *ClosedError, code uint16) {
	if c.closed.CompareAndSwap(nil, why) {
		go c.goodbye(why, code, time.Now().Add(lastWords))
	}
}

// goodbye sends the close frame, and waits for the peer until the deadline.
func (c *webSocketConn) goodbye(why *ClosedError, code uint16, deadline time.Time) {
	text := why.Text
	if len(text) > wsControlMax-2 { // a browser takes no half characters
		text = strings.ToValidUTF8(text[:wsControlMax-2], "")
	}
	var below interface {
		io.Reader
		SetDeadline(time.Time) error
	} = c.below
	if x := c.polled.Load(); x != nil {
		below = x.closing()
	}
	_ = below.SetDeadline(deadline) // for a Write that is stuck, too
	if err := c.frame(wsClose, append(binary.BigEndian.AppendUint16(nil, code), text...)); err == nil && !why.Remote {
		_, _ = io.Copy(io.Discard, below)
	}
	_ = c.below.Close()
	if c.ended != nil {
		c.ended()
	}
}

func (c *webSocketConn) RemoteAddr() net.Addr { return c.below.RemoteAddr() }
func (c *webSocketConn) LocalAddr() net.Addr  { return c.below.LocalAddr() }

// asksForWebSocket reports whether a request asks for a WebSocket (RFC 6455, 4.2.1).
func asksForWebSocket(r *http.Request) bool {
	return strings.EqualFold(r.Header.Get("Upgrade"), "websocket") && r.Header.Get("Sec-WebSocket-Version") == "13" &&
		r.Header.Get("Sec-WebSocket-Key") != "" && r.Method == http.MethodGet
}

// acceptWebSocket answers such a request.
func acceptWebSocket(conn io.Writer, r *http.Request) error {
	_, err := conn.Write([]byte("HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: " +
		wsAccept(r.Header.Get("Sec-WebSocket-Key")) + "\r\n\r\n"))
	return err
}

// pagePings asks a quiet page for signs of life. A browser runs the timers of a hidden tab as rarely as once a minute, so the page's own
// heartbeats stop. It answers the pings of a WebSocket without running any script.
type pagePings struct {
	c     *webSocketConn
	every time.Duration
	alive func()

	spoke atomic.Bool // the page has sent something since the last check
	asked atomic.Bool // a ping is not answered yet
}

// PingPage makes c, if it is the WebSocket of a web page, send a ping after each interval in which the page was quiet. Read calls alive for
// each answer. Other clients are not pinged: their timers work, so their silence means something. Call it once, on the goroutine that reads.
func PingPage(c Conn, every time.Duration, alive func()) {
	if ws, ok := c.(*webSocketConn); ok && ws.page {
		ws.pings = &pagePings{c: ws, every: every, alive: alive}
		ws.pings.spoke.Store(true)
		time.AfterFunc(every, ws.pings.check)
	}
}

// restSlack is how long after its rest a page's own heartbeat may take.
const restSlack = 500 * time.Millisecond

// LetPageRest keeps PingPage from asking while the page may be silent.
func LetPageRest(c Conn, rest time.Duration) {
	if ws, ok := c.(*webSocketConn); ok && ws.page {
		ws.restsUntil.Store(new(time.Now().Add(rest + restSlack)))
	}
}

func (p *pagePings) check() {
	if p.c.closed.Load() != nil {
		return
	}

	spoke := p.spoke.Swap(false)
	if until := p.c.restsUntil.Load(); until != nil && time.Until(*until) > 0 {
		time.AfterFunc(min(p.every, time.Until(*until)), p.check)
		return
	}

	if !spoke {
		p.asked.Store(true)
		if p.c.frame(wsPing, nil) != nil {
			return
		}
	}
	time.AfterFunc(p.every, p.check)
}

// heard notes that n bytes of the stream have come, followed by a control frame of that kind. Pongs that nobody asked for do not count, because
// they are not subject to the client's rate limits.
func (p *pagePings) heard(n int, kind byte) {
	if n > 0 {
		p.spoke.Store(true)
	}
	if kind == wsPong && p.asked.Swap(false) {
		p.alive()
	}
}

// A browser or an engine shows nothing of a WebSocket message before it is complete, and TLS nothing of a record. A client would take a slow
// link for dead while a large one arrives, and meet the same one on its next connection. So both are small.

const (
	// smallestPiece is how much of the stream a binary message usually holds at most. It needs 700 ms, the least patience of a client, at 3 KB/s.
	smallestPiece = 2 << 10
	// mostPieces is into how many messages output is cut at most, unless they would exceed largestPiece. Some clients copy and scan an
	// incomplete frame again for each message.
	mostPieces   = 128
	largestPiece = 32 << 10
)

// pieceSize returns the size of the messages for n bytes of output.
func pieceSize(n int) int { return min(max(n/mostPieces, smallestPiece), largestPiece) }

// WritePart writes p, which is part of total bytes that are written one after the other.
func WritePart(c Conn, p []byte, total int) (err error) {
	if ws, ok := c.(*webSocketConn); ok {
		_, err = ws.writePieces(p, pieceSize(total))
	} else {
		_, err = c.Write(p)
	}
	return err
}

// appendPieces appends p as binary messages of at most size bytes.
func (c *webSocketConn) appendPieces(b, p []byte, size int) []byte {
	for ; len(p) > size; p = p[size:] {
		b = c.appendFrame(b, wsBinary, p[:size])
	}
	return c.appendFrame(b, wsBinary, p)
}

// writeRecords writes b, with TLS in records of at most size bytes. The caller holds writing, and has to send or flush
// prompt writes afterwards.
func (c *webSocketConn) writeRecords(b []byte, size int) error {
	if c.prompt != nil {
		c.prompt.cork()
		defer c.prompt.uncork()
	}
	if _, secure := c.conn.(*tls.Conn); !secure || len(b) <= size {
		_, err := c.conn.Write(b)
		return err
	}
	for record := range slices.Chunk(b, size) {
		if _, err := c.conn.Write(record); err != nil {
			return err
		}
	}
	return nil
}
