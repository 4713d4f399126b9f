package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Frames to the client about the session, and answers.

// ClientWelcome answers ClientHello.
type ClientWelcome struct {
	Session    do.ID
	Schema     []byte // the cluster's fingerprint
	Partitions uint16
	Heartbeat  uint32 // milliseconds after which silence ends the session, 0: never
	Now        int64  // server time, unix nanoseconds
}

func (*ClientWelcome) FrameType() FrameType { return FrameClientWelcome }
func (m *ClientWelcome) String() string     { return text(m) }

func (m *ClientWelcome) code(c *coder) {
	c.id("session", &m.Session)
	c.bytes("schema", &m.Schema)
	num(c, "partitions", &m.Partitions)
	num(c, "heartbeat", &m.Heartbeat)
	c.int("now", &m.Now)
}

// ClientSchema answers a ClientHello whose fingerprint the agent does not know. The client compares the schemas, and then sends
// ClientHello again with Early or leaves. The agent still refuses a fingerprint that an incompatible change has superseded (reason 125).
//
// Text is .dc text, or with the bit 32 of Reads the JSON of /schema.json. With the bit 64 the frame also comes during the session:
// whenever the cluster's schema has grown, and first after a ClientReturn with Anew. The client does not answer these.
type ClientSchema struct{ Text []byte }

func (*ClientSchema) FrameType() FrameType { return FrameClientSchema }
func (m *ClientSchema) String() string     { return text(m) }
func (m *ClientSchema) code(c *coder)      { c.bytes("text", &m.Text) }

// ClientEject says why the session ends.
type ClientEject struct {
	Reason Reason
	Text   string
}

func (*ClientEject) FrameType() FrameType { return FrameClientEject }
func (m *ClientEject) String() string     { return text(m) }

func (m *ClientEject) code(c *coder) {
	num(c, "reason", &m.Reason)
	c.string("text", &m.Text)
}

// ClientState tells the client the new state of its session.
type ClientState struct {
	State   SessionState
	Account do.ID
}

func (*ClientState) FrameType() FrameType { return FrameClientState }
func (m *ClientState) String() string     { return text(m) }

func (m *ClientState) code(c *coder) {
	enum(c, "state", &m.State, StateNew, StateEstablished)
	c.id("account", &m.Account)
}

// ClientDone acknowledges a ClientSet or ClientMove. The client is not sent its own values, nor a ClientLocation for its own move.
type ClientDone struct {
	Context uint32
	Version do.Version
	Now     uint16 // the object's counter of latest values after the request: only a ClientLatest with a higher serial is newer
}

func (*ClientDone) FrameType() FrameType { return FrameClientDone }
func (m *ClientDone) String() string     { return text(m) }

func (m *ClientDone) code(c *coder) {
	num(c, "context", &m.Context)
	c.version(&m.Version)
	num(c, "now", &m.Now)
}

// ClientLatestDone acknowledges latest sets of an object up to Serial.
type ClientLatestDone struct {
	Alias  uint32
	Serial uint16
	Now    uint16 // as in ClientDone
}

func (*ClientLatestDone) FrameType() FrameType { return FrameClientLatestDone }
func (m *ClientLatestDone) String() string     { return text(m) }

func (m *ClientLatestDone) code(c *coder) {
	num(c, "alias", &m.Alias)
	num(c, "serial", &m.Serial)
	num(c, "now", &m.Now)
}

// ClientRefused refuses a ClientSet or ClientMove, or with Context 0 a latest set. Fields are the present values.
type ClientRefused struct {
	Context  uint32
	Alias    uint32
	Serial   uint16
	Code     Code
	Text     string
	Location do.Location // ClientMove: the present location
	Fields   fields.Map
	Now      uint16 // as in ClientDone: that of Fields
}

func (*ClientRefused) FrameType() FrameType { return FrameClientRefused }
func (m *ClientRefused) String() string     { return text(m) }

func (m *ClientRefused) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "alias", &m.Alias)
	num(c, "serial", &m.Serial)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	c.location("location", &m.Location)
	c.fields("fields", &m.Fields)
	num(c, "now", &m.Now)
}

// ClientReply is the one answer to a ClientCall.
type ClientReply struct {
	Call   uint32
	Code   Code
	Text   string
	Result []byte
}

func (*ClientReply) FrameType() FrameType { return FrameClientReply }
func (m *ClientReply) String() string     { return text(m) }

func (m *ClientReply) code(c *coder) {
	num(c, "call", &m.Call)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	c.value("result", &m.Result)
}

// ClientCalled is a call to the owner of an object. Call counts from 1 in the session; ClientAnswer is the one answer.
type ClientCalled struct {
	Call    uint32
	Alias   uint32
	Field   fields.Number
	Timeout uint32 // milliseconds; 0: unknown
	Args    []byte
}

func (*ClientCalled) FrameType() FrameType { return FrameClientCalled }
func (m *ClientCalled) String() string     { return text(m) }

func (m *ClientCalled) code(c *coder) {
	num(c, "call", &m.Call)
	num(c, "alias", &m.Alias)
	c.field(&m.Field)
	num(c, "timeout", &m.Timeout)
	c.value("args", &m.Args)
}

// ClientInterestDone is the one answer to a request about an interest.
type ClientInterestDone struct {
	Context uint32
	Handle  uint16
	Code    Code
	Text    string
}

func (*ClientInterestDone) FrameType() FrameType { return FrameClientInterestDone }
func (m *ClientInterestDone) String() string     { return text(m) }

func (m *ClientInterestDone) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
}

// ClientInterestOpened says that the server has opened or closed an interest. ClientInterestDone with Context 0
// follows.
type ClientInterestOpened struct {
	Handle uint16
	Parent do.ID
	Zones  []do.Zone
	Closed bool // the interest is closed, for example because its parent was deleted
}

func (*ClientInterestOpened) FrameType() FrameType { return FrameClientInterestOpened }
func (m *ClientInterestOpened) String() string     { return text(m) }

func (m *ClientInterestOpened) code(c *coder) {
	num(c, "handle", &m.Handle)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	c.bool("closed", &m.Closed)
}

// ClientGround tells a client that follows an object the grid below its parent, as the parent's field has it; nil if there is
// none. The grid is [Start uint32, Cols int32, Rows int32, Cell float64, Radius int32, Hysteresis float64]. The point (x, y) is in the zone
// Start + floor(y/Cell + Rows/2)*Cols + floor(x/Cell + Cols/2). The client computes that zone itself, and sends ClientMove when its object is
// more than Hysteresis outside of its cell.
type ClientGround struct {
	Parent do.ID
	Grid   []byte
}

func (*ClientGround) FrameType() FrameType { return FrameClientGround }
func (m *ClientGround) String() string     { return text(m) }

func (m *ClientGround) code(c *coder) {
	c.id("parent", &m.Parent)
	c.value("grid", &m.Grid)
}

// ClientCaughtUp tells a client that did not read for so long that the agent has stopped queueing for it, that everything in view
// has been sent again. It is sent only to clients whose Hello says that they read it.
type ClientCaughtUp struct {
	Missed uint64 // events that were missed meanwhile
}

func (*ClientCaughtUp) FrameType() FrameType { return FrameClientCaughtUp }
func (m *ClientCaughtUp) String() string     { return text(m) }
func (m *ClientCaughtUp) code(c *coder)      { num(c, "missed", &m.Missed) }

// ClientDraining tells a client that the server will end, so that its player can finish and go on elsewhere. Who is still there then
// gets ClientEject with reason 155. It is sent only to clients whose Hello says that they read it, and again when something changes.
type ClientDraining struct {
	Until int64  // when it ends, by the server's clock in unix nanoseconds; 0: it goes on after all
	To    string // where players can go on, as the operator has set it; empty: here, later
}

func (*ClientDraining) FrameType() FrameType { return FrameClientDraining }
func (m *ClientDraining) String() string     { return text(m) }

func (m *ClientDraining) code(c *coder) {
	c.int("until", &m.Until)
	c.string("to", &m.To)
}

// ClientPong answers ClientPing with T1, the time T2 when the ping came and the time T3 when this left, both by the server's
// clock in unix nanoseconds. Rest is only for quiet clients with the bit 131072 of Reads.
type ClientPong struct {
	T1, T2, T3 int64
	Rest       uint32 // milliseconds from the heartbeat that came with the ping to the next one; may be missing
}

func (*ClientPong) FrameType() FrameType { return FrameClientPong }
func (m *ClientPong) String() string     { return text(m) }

func (m *ClientPong) code(c *coder) {
	c.int("t1", &m.T1)
	c.int("t2", &m.T2)
	c.int("t3", &m.T3)
	if c.optional(m.Rest == 0) {
		num(c, "rest", &m.Rest)
	}
}

// ServerHeartbeat acknowledges the client's frames on the stream except heartbeats, cumulatively. While some are unacknowledged, it is sent with other
// output, at most once a second, or alone after 5 s. It also answers parts of a large frame. It is not regular: ClientPing asks for a sign of life.
type ServerHeartbeat struct{ Frames uint64 }

func (*ServerHeartbeat) FrameType() FrameType { return FrameServerHeartbeat }
func (m *ServerHeartbeat) String() string     { return text(m) }
func (m *ServerHeartbeat) code(c *coder)      { num(c, "frames", &m.Frames) }
