package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Frames from the client.

// ClientHello is the first frame.
type ClientHello struct {
	Version string // of the game; compared with the agent's if that has one
	Schema  []byte // fingerprint, 32 bytes
	Meta    string // free text of the client: platform, build
	Early   bool   // after ClientSchema: the client has compared the schemas and stays
	Enters  bool   // the client reads ClientEnters; the member may be missing
	Reads   Reads  // bits for frames that were added later: 1 is ClientCaughtUp, 2 is ClientToken, 4 and 8 are ClientDraining, 16 is ClientMoving, 32 and 64 are ClientSchema, 128 is patches, 256 is longer types, 1024 is ClientLatestBatch, 2048 is ClientHeirs; the member may be missing
}

// Reads says which of the frames that are newer than ClientEnters a client reads. An agent sends it no others of these.
type Reads uint32

// The bits of Reads.
const (
	ReadsCaughtUp      Reads = 1 << iota
	ReadsToken               // of a client that comes back: its session outlives its connection
	ReadsDraining            // of a game that makes use of the time that is left to it
	ReadsTo                  // ClientDraining, of a client that goes on at To by itself; the server need not wait for it
	ReadsMoving              // and ClientAliases: the client's session can move to another agent
	ReadsSchemaJSON          // ClientSchema has JSON instead of .dc text; the client compares it with its own schema
	ReadsSchemaChanges       // ClientSchema also comes during the session, when the cluster's schema has grown
	ReadsPatches             // ClientUpdate and ClientUpdates may have a patch in the place of a map or list
	ReadsLonger              // the client keeps what the cluster's structs and arrays have in addition to its own

	ReadsLatestBatch Reads = 1024 // ClientLatestBatch
	ReadsHeirs       Reads = 2048 // ClientHeirs and ClientAdopted: the session outlives its agent
	ReadsSmall       Reads = 4096 // ClientSmall and ClientProbe; it counts only together with ReadsLatestBatch

	ReadsMaintenance Reads = 16384 // ClientEject with reason 156; other clients get its text with reason 154
	ReadsInvite      Reads = 32768 // ClientInvite: the session can follow its avatar to another daemon
	ReadsTiming      Reads = 65536 // ClientIntervals and ClientInputsWait

	ReadsRest Reads = 131072 // the member Rest of ClientPong, and ClientProbe

	ReadsAll = ReadsCaughtUp // what every client of this version reads
)

func (*ClientHello) FrameType() FrameType { return FrameClientHello }
func (m *ClientHello) String() string     { return text(m) }

func (m *ClientHello) code(c *coder) {
	c.string("version", &m.Version)
	c.bytes("schema", &m.Schema)
	c.string("meta", &m.Meta)
	c.bool("early", &m.Early)
	if c.optional(!m.Enters && m.Reads == 0) {
		c.bool("enters", &m.Enters)
	}
	if c.optional(m.Reads == 0) {
		num(c, "reads", &m.Reads)
	}
}

// ClientDisconnect says goodbye.
type ClientDisconnect struct{}

func (*ClientDisconnect) FrameType() FrameType { return FrameClientDisconnect }
func (m *ClientDisconnect) String() string     { return text(m) }

func (m *ClientDisconnect) code(*coder) {}

// ClientHeartbeat shows that the client is alive and acknowledges frames: Frames is the number of all frames received on the
// stream. Heartbeats of clients are not counted themselves. A client that never acknowledges is ejected (346), because the aliases of objects that have left stay in use until
// then.
type ClientHeartbeat struct{ Frames uint64 }

func (*ClientHeartbeat) FrameType() FrameType { return FrameClientHeartbeat }
func (m *ClientHeartbeat) String() string     { return text(m) }
func (m *ClientHeartbeat) code(c *coder)      { num(c, "frames", &m.Frames) }

// ClientSet sets fields of an object, all or nothing. With Context it is answered by ClientDone or ClientRefused.
type ClientSet struct {
	Context uint32
	Ref     Ref
	Fields  fields.Map
}

func (*ClientSet) FrameType() FrameType { return FrameClientSet }
func (m *ClientSet) String() string     { return text(m) }

func (m *ClientSet) code(c *coder) {
	num(c, "context", &m.Context)
	c.ref(&m.Ref)
	c.fields("fields", &m.Fields)
}

// ClientSetLatest sets one latest field, and may be sent as a datagram. ClientLatestDone acknowledges it cumulatively by serial.
// The newest value of a field is repeated on the stream if it is not acknowledged within 200 ms.
type ClientSetLatest struct {
	Ref    Ref
	Serial uint16 // the client's counter for this object: it starts at 1, and wraps around as in ClientLatest
	Field  fields.Number
	Value  []byte
}

func (*ClientSetLatest) FrameType() FrameType { return FrameClientSetLatest }
func (m *ClientSetLatest) String() string     { return text(m) }

func (m *ClientSetLatest) code(c *coder) {
	c.ref(&m.Ref)
	num(c, "serial", &m.Serial)
	c.field(&m.Field)
	c.value("value", &m.Value)
}

// ClientMove moves an owned object and sets fields with it as one bundle.
type ClientMove struct {
	Context  uint32
	Ref      Ref
	Location do.Location
	Fields   fields.Map
}

func (*ClientMove) FrameType() FrameType { return FrameClientMove }
func (m *ClientMove) String() string     { return text(m) }

func (m *ClientMove) code(c *coder) {
	num(c, "context", &m.Context)
	c.ref(&m.Ref)
	c.location("location", &m.Location)
	c.fields("fields", &m.Fields)
}

// ClientCall calls an object's AI or an UberDOG. Call is unique in the session. A repeated call gets the same answer again.
type ClientCall struct {
	Call    uint32
	Ref     Ref
	Field   fields.Number
	Timeout uint32 // milliseconds; 0: as long as the agent allows, by default 60 s
	Args    []byte
}

func (*ClientCall) FrameType() FrameType { return FrameClientCall }
func (m *ClientCall) String() string     { return text(m) }

func (m *ClientCall) code(c *coder) {
	num(c, "call", &m.Call)
	c.ref(&m.Ref)
	c.field(&m.Field)
	num(c, "timeout", &m.Timeout)
	c.value("args", &m.Args)
}

// ClientAnswer is the one answer to a ClientCalled. Late answers are ignored.
type ClientAnswer struct {
	Call   uint32
	Code   Code   // 0: Result is the answer
	Text   string // with a Code
	Result []byte
}

func (*ClientAnswer) FrameType() FrameType { return FrameClientAnswer }
func (m *ClientAnswer) String() string     { return text(m) }

func (m *ClientAnswer) code(c *coder) {
	num(c, "call", &m.Call)
	num(c, "code", &m.Code)
	c.string("text", &m.Text)
	c.value("result", &m.Result)
}

// ContextReopening is a bit in the Context of a ClientAddInterest or ClientFollow. A client library sets it when it reopens an interest of an
// earlier session, since it cannot know whether that is still allowed. If it is not, the agent refuses the request and does not end the session.
const ContextReopening = 1 << 31

// ClientAddInterest opens an interest, or changes the one with the same handle. Answered by
// ClientInterestDone.
type ClientAddInterest struct {
	Context uint32
	Handle  uint16
	Parent  do.ID
	Zones   []do.Zone
}

func (*ClientAddInterest) FrameType() FrameType { return FrameClientAddInterest }
func (m *ClientAddInterest) String() string     { return text(m) }

func (m *ClientAddInterest) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
}

// ClientRemoveInterest closes an interest. Answered by ClientInterestDone.
type ClientRemoveInterest struct {
	Context uint32
	Handle  uint16
}

func (*ClientRemoveInterest) FrameType() FrameType { return FrameClientRemoveInterest }
func (m *ClientRemoveInterest) String() string     { return text(m) }

func (m *ClientRemoveInterest) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
}

// ClientFollow opens an interest that follows an owned object: the agent covers the grid around it and updates the interest when
// the object moves. Answered by ClientInterestDone. ClientRemoveInterest closes it.
type ClientFollow struct {
	Context uint32
	Handle  uint16
	Ref     Ref
	Outer   uint8 // how many levels of parents above are included: 1 is the street around a tavern
}

func (*ClientFollow) FrameType() FrameType { return FrameClientFollow }
func (m *ClientFollow) String() string     { return text(m) }

func (m *ClientFollow) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "handle", &m.Handle)
	c.ref(&m.Ref)
	num(c, "outer", &m.Outer)
}

// ClientPing asks for the time, in a datagram or on the stream. T1 is the client's clock in nanoseconds, from any origin.
type ClientPing struct{ T1 int64 }

func (*ClientPing) FrameType() FrameType { return FrameClientPing }
func (m *ClientPing) String() string     { return text(m) }
func (m *ClientPing) code(c *coder)      { c.int("t1", &m.T1) }
