package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How a session moves to another agent, because its own one ends. The client comes back there as it does after a lost connection, and its
// stream goes on. Only the aliases are others.

// ClientMoving is the last frame on a connection: the session goes on with the agent at To, where the client returns. Like ClientReturn it
// is no part of the stream. It is sent only to clients whose Hello says that they read it.
type ClientMoving struct {
	To string // host:port, or the URL of a reverse proxy
}

func (*ClientMoving) FrameType() FrameType { return FrameClientMoving }
func (m *ClientMoving) String() string     { return text(m) }
func (m *ClientMoving) code(c *coder)      { c.string("to", &m.To) }

// ClientAliases replaces the aliases of all objects, after the session has moved to another agent. What is not listed has no alias any more.
// The client answers with ClientAliasesTaken.
type ClientAliases struct {
	Aliases []uint32 // pairs: an old alias, and the new one
}

func (*ClientAliases) FrameType() FrameType { return FrameClientAliases }
func (m *ClientAliases) String() string     { return text(m) }
func (m *ClientAliases) code(c *coder)      { list(c, "aliases", &m.Aliases, 1, plainAlias) }

// ClientAliasesTaken says that the client uses the aliases of ClientAliases in all frames that follow.
type ClientAliasesTaken struct{}

func (*ClientAliasesTaken) FrameType() FrameType { return FrameClientAliasesTaken }
func (m *ClientAliasesTaken) String() string     { return text(m) }

func (m *ClientAliasesTaken) code(*coder) {}

func plainAlias(c *coder, v *uint32) { num(c, "alias", v) }

// MoveSessions has an agent's core choose sessions that move together. What is sent to them then waits for the next agent.
//
//	the shell of an agent → its core
type MoveSessions struct {
	To   do.Channel // the other agent
	Addr string     // where clients reach it
	Most uint32     // 0: the sessions that the other agent has claimed
}

func (*MoveSessions) Type() Type       { return 5407 }
func (m *MoveSessions) String() string { return text(m) }
func (*MoveSessions) Facts() Facts     { return Facts{} }

func (m *MoveSessions) code(c *coder) {
	c.channel("to", &m.To)
	c.string("addr", &m.Addr)
	num(c, "most", &m.Most)
}

// SendSessions has the core let go of the chosen sessions, because it has everything that was sent to them before. A second one has it send
// them to the other agent, because everything that was said in their name has arrived.
//
//	the shell of an agent → its core
type SendSessions struct{}

func (*SendSessions) Type() Type       { return 5408 }
func (m *SendSessions) String() string { return text(m) }
func (*SendSessions) Facts() Facts     { return Facts{} }

func (m *SendSessions) code(*coder) {}

// TakeSessions hands sessions over. They are answered by Done when the other agent has them, or by Failed if it takes none. In a cluster
// the sender confirms that Done with one of its own.
//
//	agent → the next agent
type TakeSessions struct {
	Context  uint32
	Sessions []SessionImage
}

func (*TakeSessions) Type() Type       { return 5140 }
func (m *TakeSessions) String() string { return text(m) }
func (m *TakeSessions) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *TakeSessions) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "sessions", &m.Sessions, 9, nest[*SessionImage])
}

// SessionImage is what another agent needs in order to go on with a session. What the client sees is loaded again.
type SessionImage struct {
	Session   do.ID
	Account   do.ID
	State     SessionState
	Schema    []byte // fingerprint of the client's
	Enters    bool
	Reads     Reads
	Missed    uint64 // events
	LastCall  uint32 // the highest number of a call to what it owns
	Stream    StreamImage
	Known     []KnownImage
	Interests []InterestImage
	Orders    []Message // of the cluster, that make the session what it is
	Asked     []AskedImage
	Calls     []CalledImage
	Hooked    bool // the game hears what becomes of it
}

func (m *SessionImage) code(c *coder) {
	c.id("session", &m.Session)
	c.id("account", &m.Account)
	enum(c, "state", &m.State, StateNew, StateEstablished)
	c.bytes("schema", &m.Schema)
	c.bool("enters", &m.Enters)
	num(c, "reads", &m.Reads)
	num(c, "missed", &m.Missed)
	num(c, "last_call", &m.LastCall)
	c.nested("stream", &m.Stream)
	list(c, "known", &m.Known, 10, nest[*KnownImage])
	list(c, "interests", &m.Interests, 9, nest[*InterestImage])
	list(c, "orders", &m.Orders, 1, plainMessage)
	list(c, "asked", &m.Asked, 6, nest[*AskedImage])
	list(c, "calls", &m.Calls, 6, nest[*CalledImage])
	c.bool("hooked", &m.Hooked)
}

// StreamImage is what an agent needs in order to go on with the stream of a client that comes back. Frames are counted since the session
// began.
type StreamImage struct {
	Tokens    []byte // hashes of the newest token and the one before, 32 bytes each
	Received  uint64
	Sent      uint64
	Acked     uint64          // how many of those sent the client has acknowledged
	Unread    []byte          // the rest of them
	Renamed   []ClientAliases // that the client has not answered
	Away      bool            // the AIs of what it owns were told that it is away
	LastAsked uint32          // the highest context of a request: a late answer to what has timed out is not that to another one
	Epoch     uint64          // how many agents had the session before. A will of an earlier epoch is void
	Heard     []Stamp         // the last of each shard's messages to the session alone
}

func (m *StreamImage) code(c *coder) {
	c.bytes("tokens", &m.Tokens)
	num(c, "received", &m.Received)
	num(c, "sent", &m.Sent)
	num(c, "acked", &m.Acked)
	c.bytes("unread", &m.Unread)
	list(c, "renamed", &m.Renamed, 1, nest[*ClientAliases])
	c.bool("away", &m.Away)
	num(c, "last_asked", &m.LastAsked)
	if c.optional(m.Epoch == 0 && len(m.Heard) == 0) {
		num(c, "epoch", &m.Epoch)
	}
	if c.optional(len(m.Heard) == 0) {
		list(c, "heard", &m.Heard, 3, nest[*Stamp])
	}
}

// KnownImage is an object that the client was told of.
type KnownImage struct {
	Alias    uint32
	DO       do.ID
	Class    uint32
	Declared bool
	Owned    bool
	Location do.Location // of an owned object
	Seen     bool
	Party    uint64     // of an owned object; 0: none
	Version  do.Version // the last that the agent has heard of
	Direct   do.Version // of an owned object, the last that did not go to its location
}

func (m *KnownImage) code(c *coder) {
	num(c, "alias", &m.Alias)
	c.id("do", &m.DO)
	c.class(&m.Class)
	c.bool("declared", &m.Declared)
	c.bool("owned", &m.Owned)
	c.location("location", &m.Location)
	c.bool("seen", &m.Seen)
	num(c, "party", &m.Party)
	if c.optional(m.Version.IsZero() && m.Direct.IsZero()) {
		c.version(&m.Version)
	}
	if c.optional(m.Direct.IsZero()) {
		c.namedVersion("direct", &m.Direct)
	}
}

// InterestImage is an open interest.
type InterestImage struct {
	Handle  uint16
	Parent  do.ID
	Zones   []do.Zone
	Follows do.ID // an owned object, in place of Parent and Zones
	Outer   uint8
	Auto    bool       // the agent has opened it for an object in view
	Context uint32     // of the client's request, if it is not answered
	Asker   do.Channel // the same of a member of the cluster
	Asked   uint32
}

func (m *InterestImage) code(c *coder) {
	num(c, "handle", &m.Handle)
	c.id("parent", &m.Parent)
	list(c, "zones", &m.Zones, 1, plainZone)
	c.id("follows", &m.Follows)
	num(c, "outer", &m.Outer)
	c.bool("auto", &m.Auto)
	num(c, "context", &m.Context)
	c.channel("asker", &m.Asker)
	num(c, "asked", &m.Asked)
}

// AskedImage is a request of the client that is not answered.
type AskedImage struct {
	Context uint32 // by which it will be answered
	Kind    uint8  // 1: a set, 2: a move, 3: a call
	Client  uint32 // the client's context
	Alias   uint32
	To      do.Channel
	Until   int64 // unix nanoseconds
}

func (m *AskedImage) code(c *coder) {
	num(c, "context", &m.Context)
	num(c, "kind", &m.Kind)
	num(c, "client", &m.Client)
	num(c, "alias", &m.Alias)
	c.channel("to", &m.To)
	c.int("until", &m.Until)
}

// CalledImage is a call that the client has not answered, to an object that it owns.
type CalledImage struct {
	Call    uint32
	Context uint32 // of the caller
	Caller  do.Channel
	DO      do.ID
	Field   fields.Number
	Until   int64 // unix nanoseconds
}

func (m *CalledImage) code(c *coder) {
	num(c, "call", &m.Call)
	num(c, "context", &m.Context)
	c.channel("caller", &m.Caller)
	c.id("do", &m.DO)
	c.field(&m.Field)
	c.int("until", &m.Until)
}
