package transport

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// JSONPath is where a WebSocket has text messages with JSON instead of binary ones with frames: see wire.JSON.
const JSONPath = "/json"

// jsonConn is a WebSocket whose client plays in JSON.
type jsonConn struct {
	*webSocketConn
	translator

	text []byte // Owned by the reader. What has come of a message
}

func newJSONConn(c *webSocketConn, options url.Values, web *WebConfig) *jsonConn {
	c.in.messages = true
	j := &jsonConn{webSocketConn: c}
	j.begin(j, options, web)
	time.AfterFunc(j.every, j.beat)
	return j
}

// beat sends a ping with the number of frames so far. Every WebSocket library returns that by itself, once it has read them.
func (c *jsonConn) beat() {
	text := strconv.AppendUint(nil, c.written.Load(), 10)
	if c.closed.Load() == nil && c.frame(wsPing, text) == nil {
		time.AfterFunc(c.every, c.beat)
	}
}

// Read returns the frames of the client's messages. p also holds what comes from the network meanwhile.
func (c *jsonConn) Read(p []byte) (int, error) {
	for len(c.frames) == 0 {
		n, err := c.receive(p)
		for rest := p[:n]; len(rest) > 0; {
			piece, more, kind, wrong := c.in.take(rest)
			c.text, rest = append(c.text, piece...), more
			if c.ends(kind, wrong) || !c.said(kind) {
				break
			}
		}
		if closed := c.closed.Load(); closed != nil {
			return 0, closed
		}
		if err != nil {
			return 0, err
		}
	}
	n := copy(p, c.frames)
	c.frames = c.frames[n:]
	return n, nil
}

// said translates a message that has ended, or what a ping has asked for. It returns false if the connection ends.
func (c *jsonConn) said(kind byte) bool {
	switch {
	case len(c.text) > jsonMost:
		_ = c.Close(wire.ReasonOversized, fmt.Sprintf("a message of more than %d bytes", jsonMost))
		return false
	case kind == wsPong && len(c.in.control) > 0:
		frames, _ := strconv.ParseUint(string(c.in.control), 10, 64) // a pong that no ping has asked for acknowledges nothing
		c.heartbeat(frames)
	case kind == wsText:
		c.translate(c.text)
		c.text = nil
	}
	return true
}

func (c *jsonConn) appendMessage(dst, text []byte) []byte { return c.appendFrame(dst, wsText, text) }

func (c *jsonConn) Write(p []byte) (int, error) { return c.write(p) }

// TryWrite leaves it to Write to translate, which the agent does not wait for.
func (c *jsonConn) TryWrite([]byte) bool { return false }

// lineConn is a bare connection whose client plays in JSON, one message on each line. Such a client cannot be pinged, so its heartbeats are
// made up while the connection is open, and TCP's keep-alive finds out when it is gone.
type lineConn struct {
	*bareConn
	translator

	text []byte    // Owned by the reader. What has come of a line
	beat time.Time // Owned by the reader. When the next heartbeat is due
	err  error     // Owned by the reader. What Read returns after the last frames
}

func newLineConn(bare *bareConn, options url.Values, web *WebConfig) *lineConn {
	c := &lineConn{bareConn: bare}
	c.begin(c, options, web)
	if socket := Socket(bare); socket != nil {
		limitUnacknowledged(socket, 3*aliveEvery)
	}
	return c
}

// Read returns the frames of the client's lines. p also holds what comes from the network meanwhile.
func (c *lineConn) Read(p []byte) (int, error) {
	for len(c.frames) == 0 {
		if c.err != nil {
			return 0, c.err
		}
		if now := time.Now(); !now.Before(c.beat) {
			if !c.beat.IsZero() {
				c.heartbeat(c.written.Load())
			}
			c.beat = now.Add(c.every)
			_ = c.SetReadDeadline(c.beat)
			continue
		}
		n, err := c.bareConn.Read(p)
		c.take(p[:n])
		if errors.Is(err, io.EOF) && len(c.text) > 0 {
			c.take([]byte("\n"))
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			c.err = err
		}
	}
	return takeFrom(&c.frames, p), nil
}

// take translates the lines that end in b.
func (c *lineConn) take(b []byte) {
	for piece := range bytes.Lines(b) {
		piece, ended := bytes.CutSuffix(piece, []byte("\n"))
		c.text = append(c.text, piece...)
		switch line := bytes.TrimSpace(c.text); {
		case c.closed.Load() != nil:
			return
		case len(c.text) > jsonMost:
			_ = c.Close(wire.ReasonOversized, fmt.Sprintf("a line of more than %d bytes", jsonMost))
		case !ended:
			return
		case len(line) == 0: // it still counts against the client's rate
			c.heartbeat(0)
		case line[0] != '{' && bytes.Contains(line, []byte(" HTTP/1.")):
			// Any web page can make a browser post lines to any port, and there is no check of its origin here.
			_ = c.Close(wire.ReasonBadType, "this port takes JSON lines, not HTTP")
		default:
			c.translate(line)
		}
		c.text = nil
	}
}

func (c *lineConn) appendMessage(dst, text []byte) []byte { return append(append(dst, text...), '\n') }

func (c *lineConn) send(b []byte) error {
	_, err := c.bareConn.Write(b)
	return err
}

func (c *lineConn) Write(p []byte) (int, error) { return c.write(p) }

// Close tells the reason by an Eject, unless the agent has sent one.
func (c *lineConn) Close(reason wire.Reason, text string) error {
	var last []byte
	if reason != 0 && !c.ejected.Load() {
		last = c.message(nil, new(wire.JSON).Append(nil, &wire.ClientEject{Reason: reason, Text: text}))
	}
	c.close(&ClosedError{Reason: reason, Text: text}, last)
	return nil
}

const (
	// jsonMost is the longest message of a client that plays in JSON, in bytes.
	jsonMost = wire.MaxClientFrame
	// jsonUnit is how many bytes of text count as a frame against the client's rate.
	jsonUnit = 1 << 10
	// beatEvery is the time between two heartbeats of such a client, unless the agent needs them more often.
	beatEvery = 2 * time.Second
)

// messenger carries the messages of a client that plays in JSON.
type messenger interface {
	appendMessage(dst, text []byte) []byte
	send(messages []byte) error
	Close(reason wire.Reason, text string) error
}

// translator turns a client's JSON messages into frames, and the agent's frames into messages. It says for the client what every client has
// to say: the hello, and heartbeats.
type translator struct {
	// Set by begin, then read-only.
	to     messenger
	schema func() *do.Schema
	every  time.Duration // between two heartbeats
	tag    string        // the route tag; empty: the default
	log    *slog.Logger

	frames []byte // Owned by the reader. To be read

	given   given         // Owned by the writer. What whole has not read of a write
	whole   *Reader       // Owned by the writer. It keeps a frame whose end comes with a later write
	written atomic.Uint64 // frames
	ejected atomic.Bool   // one of them was an Eject
	count   atomic.Uint32 // bytes of text, until TakeTextCount

	mu   sync.Mutex
	json wire.JSON // Guarded by mu
}

// begin starts a session. The options are the game's version, the route tag, and resume, with which the client sends the first message itself.
func (t *translator) begin(to messenger, options url.Values, web *WebConfig) {
	t.to, t.schema, t.every, t.tag = to, web.Schema, beatEvery, options.Get("tag")
	t.log = cmp.Or(web.Log, slog.New(slog.DiscardHandler))
	t.whole = NewReader(&t.given, wire.MaxFrame)
	t.json = wire.JSON{Schema: web.Schema(), NoRelocate: web.NoRelocate}
	if options.Has("resume") {
		t.json.AwaitHello()
	} else {
		t.frames = t.json.Hello(options.Get("version"))
	}
	if web.Heartbeat > 0 {
		t.every = min(beatEvery, web.Heartbeat/3)
	}
}

// heartbeat acknowledges frames for the client. It does not go through the translation, which takes no message while a client returns.
func (t *translator) heartbeat(frames uint64) {
	t.mu.Lock()
	greeted := t.json.Greeted()
	t.mu.Unlock()
	if greeted {
		t.frames = wire.AppendFrame(t.frames, &wire.ClientHeartbeat{Frames: frames})
	}
}

// translate translates a message. A mistake is answered. It counts as a frame against the client's rate, and so does every further KiB of text:
// as heartbeats that say nothing.
func (t *translator) translate(text []byte) {
	frame, answer := t.parse(text)
	cost := len(text) / jsonUnit
	if kind, _ := wire.PeekFrame(frame); kind == wire.FrameClientHello || kind == wire.FrameClientReturn {
		cost = 0 // nothing may come before it
	}
	if answer != nil {
		_ = t.to.send(t.message(nil, answer)) // after an error Read ends, too
		cost++
	}
	for range cost {
		t.frames = wire.AppendFrame(t.frames, &wire.ClientHeartbeat{})
	}
	t.frames = append(t.frames, frame...)
}

// parse ends the session if it panics. That is a bug, but nothing shared was touched: the agent does the same where it decodes frames.
func (t *translator) parse(text []byte) (frame, answer []byte) {
	defer func() {
		if r := recover(); r != nil {
			t.log.Error("transport: a client's JSON message has caused a panic: please report this bug", "err", r)
			_ = t.to.Close(wire.ReasonInternal, "internal error")
		}
	}()
	if t.tag != "" {
		text = renameMember(text, t.tag, routeTag)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.json.Schema = t.schema()
	return t.json.Parse(text)
}

// message appends a message as the client gets it.
func (t *translator) message(dst, text []byte) []byte {
	if t.tag != "" {
		text = renameMember(text, routeTag, t.tag)
	}
	return t.to.appendMessage(dst, text)
}

// given is bytes for a Reader, of which more may come later.
type given []byte

func (g *given) Read(p []byte) (int, error) {
	if len(*g) == 0 {
		return 0, errNothing
	}
	n := copy(p, *g)
	*g = (*g)[n:]
	return n, nil
}

// write sends a message for each frame that the client has a use for. A frame may come in parts.
func (t *translator) write(p []byte) (int, error) {
	var rest, out, text []byte
	var frames uint64
	for t.given = p; ; {
		b, err := t.whole.Next()
		if err != nil {
			return 0, err
		}
		if b == nil {
			break
		}
		rest = append(rest, b...)
	}
	if len(t.whole.buf) == 0 && cap(t.whole.buf) > readChunk {
		t.whole.buf = nil // an idle session keeps no memory of a large frame
	}
	t.mu.Lock()
	t.json.Schema = t.schema()
	for {
		f, n, err := wire.NextFrame(rest)
		if err != nil {
			break // there are no more
		}
		kind := f.FrameType()
		switch kind {
		case wire.FrameClientSchema:
			_ = t.to.Close(wire.ReasonNotReady, "the schema has just changed: try again")
		case wire.FrameClientEject:
			t.ejected.Store(true)
		}
		text = t.json.Append(text[:0], f)
		for message := range bytes.Lines(text) {
			out = t.message(out, bytes.TrimSuffix(message, []byte("\n")))
		}
		rest = rest[n:]
		if kind != wire.FrameClientReturned && kind != wire.FrameClientMoving { // these are not part of the stream
			frames++
		}
	}
	t.mu.Unlock()
	if err := t.to.send(out); err != nil {
		return 0, err
	}
	t.written.Add(frames)
	t.count.Add(uint32(len(out)))
	return len(p), nil
}

// TakeTextCount returns how many bytes of JSON a connection has written since the last call.
func TakeTextCount(c Conn) uint32 {
	switch c := c.(type) {
	case *jsonConn:
		return c.count.Swap(0)
	case *lineConn:
		return c.count.Swap(0)
	}
	return 0
}
