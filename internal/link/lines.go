package link

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"time"

	"github.com/otpd/otpd/wire"
)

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
