package wire

import "github.com/otpd/otpd/do"

// How a client comes back to its session from a new connection. Each side keeps the frames that the other has not
// acknowledged, and sends them again there: so the stream goes on as if nothing had happened.

// TokenSize is how many bytes a token has.
const TokenSize = 16

// ClientToken gives the client what it comes back with after it has lost its connection. It follows the welcome of a client
// whose Hello says that it reads it; only such a session outlives its connection.
type ClientToken struct {
	Token  []byte // 16 random bytes
	Linger uint32 // milliseconds that the session goes on without a connection
}

func (*ClientToken) FrameType() FrameType { return FrameClientToken }
func (m *ClientToken) String() string     { return text(m) }

func (m *ClientToken) code(c *coder) {
	c.bytes("token", &m.Token)
	num(c, "linger", &m.Linger)
}

// ClientReturn takes the place of ClientHello on a new connection of a session that had another one. It is answered by
// ClientReturned, or by ClientEject with reason 128 where there is no such session. It is no part of the stream that goes
// on: neither side counts the two.
//
// With Anew the client has nothing of the session but this, as a page that was reloaded. The agent closes its interests, counts
// its own frames from 0 again, and tells the client its state, what it owns, and what else it has without interests of its own.
// Answers to older requests may follow, so the client goes on with contexts and calls that it has not used yet, and skips frames
// about objects that it does not have. If the page has another schema than the session, the
// session ends, and the agent refuses the page with reason 125.
type ClientReturn struct {
	Session do.ID
	Token   []byte
	Frames  uint64 // received on the stream, as in ClientHeartbeat
	Anew    bool   // the member may be missing
	Schema  []byte // with Anew: fingerprint, as in ClientHello; the member may be missing
}

func (*ClientReturn) FrameType() FrameType { return FrameClientReturn }
func (m *ClientReturn) String() string     { return text(m) }

func (m *ClientReturn) code(c *coder) {
	c.id("session", &m.Session)
	c.bytes("token", &m.Token)
	num(c, "frames", &m.Frames)
	if c.optional(!m.Anew && len(m.Schema) == 0) {
		c.bool("anew", &m.Anew)
	}
	if c.optional(len(m.Schema) == 0) {
		c.bytes("schema", &m.Schema)
	}
}

// ClientReturned takes a client back. The agent's frames go on behind the last one that the client received, and it expects
// the client's behind the Frames that it has.
type ClientReturned struct {
	Token  []byte // for the next time; the one before holds until this one was used
	Frames uint64 // received on the stream, as in ServerHeartbeat
}

func (*ClientReturned) FrameType() FrameType { return FrameClientReturned }
func (m *ClientReturned) String() string     { return text(m) }

func (m *ClientReturned) code(c *coder) {
	c.bytes("token", &m.Token)
	num(c, "frames", &m.Frames)
}
