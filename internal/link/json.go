package link

import (
	"fmt"
	"net/url"
	"strconv"
	"time"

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
