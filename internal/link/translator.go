package link

import (
	"bytes"
	"fmt"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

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

	frames []byte // Owned by the reader. To be read

	given   given         // Owned by the writer. What whole has not read of a write
	whole   *Reader       // Owned by the writer. It keeps a frame whose end comes with a later write
	written atomic.Uint64 // frames
	ejected atomic.Bool   // one of them was an Eject

	mu   sync.Mutex
	json wire.JSON // Guarded by mu
}

// begin starts a session. The options are the game's version, the route tag, and resume, with which the client sends the first message itself.
func (t *translator) begin(to messenger, options url.Values, web *WebConfig) {
	t.to, t.schema, t.every, t.tag = to, web.Schema, beatEvery, options.Get("tag")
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
			_ = t.to.Close(wire.ReasonInternal, fmt.Sprint("internal error: ", r))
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
	return len(p), nil
}
