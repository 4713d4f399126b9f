package link

import (
	"bytes"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// JSONPath is where a WebSocket has text messages with JSON instead of binary ones with frames: see wire.JSON.
const JSONPath = "/json"

const (
	// jsonMost is the longest message of such a client in bytes.
	jsonMost = wire.MaxClientFrame
	// jsonUnit is how many bytes of text count as a frame against the client's rate.
	jsonUnit = 1 << 10
	// beatEvery is how often such a client is asked for a heartbeat, unless the agent needs them more often.
	beatEvery = 2 * time.Second
)

// jsonConn is a WebSocket whose client plays in JSON. It says for the client what every client has to say: the hello, and heartbeats.
type jsonConn struct {
	*webSocketConn
	schema func() *do.Schema
	every  time.Duration // between two pings

	text   []byte // Owned by the reader. What has come of a message
	frames []byte // Owned by the reader. To be read

	part    []byte        // Owned by the writer. A frame whose end comes with the next Write
	written atomic.Uint64 // frames

	mu   sync.Mutex
	json wire.JSON // Guarded by mu
}

// newJSONConn begins a session for a request, which may have the version of the game: ?version=1.2. With ?resume the client sends the first
// message itself.
func newJSONConn(c *webSocketConn, r *http.Request, web *WebConfig) *jsonConn {
	c.in.messages = true
	j := &jsonConn{webSocketConn: c, schema: web.Schema, every: beatEvery, json: wire.JSON{Schema: web.Schema(), NoRelocate: web.NoRelocate}}
	if query := r.URL.Query(); query.Has("resume") {
		j.json.AwaitHello()
	} else {
		j.frames = j.json.Hello(query.Get("version"))
	}
	if web.Heartbeat > 0 {
		j.every = min(beatEvery, web.Heartbeat/3)
	}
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
		c.pong(c.in.control)
	case kind == wsText:
		c.translate(c.text)
		c.text = nil
	}
	return true
}

// pong passes on the heartbeat that a ping has asked for. It does not go through the translation, which takes no message while a client
// returns. A pong that no ping has asked for acknowledges nothing.
func (c *jsonConn) pong(text []byte) {
	c.mu.Lock()
	greeted := c.json.Greeted()
	c.mu.Unlock()
	if frames, _ := strconv.ParseUint(string(text), 10, 64); greeted {
		c.frames = wire.AppendFrame(c.frames, &wire.ClientHeartbeat{Frames: frames})
	}
}

// translate translates a message. A mistake is answered. It counts as a frame against the client's rate, and so does every further KiB of text:
// as heartbeats that say nothing.
func (c *jsonConn) translate(text []byte) {
	frame, answer := c.parse(text)
	cost := len(text) / jsonUnit
	if kind, _ := wire.PeekFrame(frame); kind == wire.FrameClientHello || kind == wire.FrameClientReturn {
		cost = 0 // nothing may come before it
	}
	if answer != nil {
		_ = c.frame(wsText, answer) // after an error Read ends, too
		cost++
	}
	for range cost {
		c.frames = wire.AppendFrame(c.frames, &wire.ClientHeartbeat{})
	}
	c.frames = append(c.frames, frame...)
}

// parse ends the session if it panics. That is a bug, but nothing shared was touched: the agent does the same where it decodes frames.
func (c *jsonConn) parse(text []byte) (frame, answer []byte) {
	defer func() {
		if r := recover(); r != nil {
			_ = c.Close(wire.ReasonInternal, fmt.Sprint("internal error: ", r))
		}
	}()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.json.Schema = c.schema()
	return c.json.Parse(text)
}

// Write sends a message for each frame that the client has a use for. A frame may come in parts.
func (c *jsonConn) Write(p []byte) (int, error) {
	rest, frames := append(c.part, p...), uint64(0)
	var out, text []byte
	c.mu.Lock()
	c.json.Schema = c.schema()
	for {
		f, n, err := wire.NextFrame(rest)
		if err != nil {
			break // the end comes with the next Write
		}
		if f.FrameType() == wire.FrameClientSchema {
			_ = c.Close(wire.ReasonNotReady, "the schema has just changed: try again")
		}
		text = c.json.Append(text[:0], f)
		for message := range bytes.Lines(text) {
			out = c.appendFrame(out, wsText, bytes.TrimSuffix(message, []byte("\n")))
		}
		rest = rest[n:]
		if t := f.FrameType(); t != wire.FrameClientReturned && t != wire.FrameClientMoving { // these are not part of the stream
			frames++
		}
	}
	c.mu.Unlock()
	c.part = bytes.Clone(rest)
	if err := c.send(out); err != nil {
		return 0, err
	}
	c.written.Add(frames)
	return len(p), nil
}

// TryWrite leaves it to Write to translate, which the agent does not wait for.
func (c *jsonConn) TryWrite([]byte) bool { return false }
