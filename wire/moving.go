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

	Invited bool // in place of these, the sessions whose clients have visited it
}

func (*MoveSessions) Type() Type       { return 5407 }
func (m *MoveSessions) String() string { return text(m) }
func (*MoveSessions) Facts() Facts     { return Facts{} }

func (m *MoveSessions) code(c *coder) {
	c.channel("to", &m.To)
	c.string("addr", &m.Addr)
	num(c, "most", &m.Most)
	if c.optional(!m.Invited) {
		c.bool("invited", &m.Invited)
	}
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
	Invited  bool // the sender records what they miss: see Handover
}

func (*TakeSessions) Type() Type       { return 5140 }
func (m *TakeSessions) String() string { return text(m) }
func (m *TakeSessions) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *TakeSessions) code(c *coder) {
	num(c, "context", &m.Context)
	list(c, "sessions", &m.Sessions, 9, nest[*SessionImage])
	if c.optional(!m.Invited) {
		c.bool("invited", &m.Invited)
	}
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

// How a session outlives its agent. Its will names heirs, which are agents of other daemons. When the agent dies, the first heir that
// lives adopts the session. The client returns there, and both streams start again.

// ClientHeirs names where the client finds its session if this agent dies. It replaces the last one, and is sent only to clients whose
// Hello says that they read it.
type ClientHeirs struct {
	To []string // as in ClientMoving, the likeliest first
}

func (*ClientHeirs) FrameType() FrameType { return FrameClientHeirs }
func (m *ClientHeirs) String() string     { return text(m) }
func (m *ClientHeirs) code(c *coder)      { list(c, "to", &m.To, 1, plainAddress) }

func plainAddress(c *coder, v *string) { c.string("address", v) }

// ClientAdopted answers ClientReturn in place of ClientReturned, if this agent has adopted the session of a dead one. Both sides count
// their frames from 0 again, without this one, and the client sends none of those that it has kept. It gives its objects the aliases of
// Objects, and drops the others. Their current values follow, and then ClientCaughtUp. Sets, moves and calls from before get no answer, and
// unanswered changes of interests have to be sent again.
type ClientAdopted struct {
	Token   []byte // as in ClientReturned
	Objects []KeptObject
}

func (*ClientAdopted) FrameType() FrameType { return FrameClientAdopted }
func (m *ClientAdopted) String() string     { return text(m) }

func (m *ClientAdopted) code(c *coder) {
	c.bytes("token", &m.Token)
	list(c, "objects", &m.Objects, 6, nest[*KeptObject])
}

// KeptObject is an object that a client has after a failover.
type KeptObject struct {
	DO       do.ID
	Alias    uint32
	Seen     bool
	Owned    bool
	Declared bool
}

func (m *KeptObject) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "alias", &m.Alias)
	c.bool("seen", &m.Seen)
	c.bool("owned", &m.Owned)
	c.bool("declared", &m.Declared)
}

// AdoptSession is the will of a session. As a post-remove it replaces all others under its key. Its recipients are the heirs, of which
// the director chooses the first that lives.
//
//	the will of an agent → another agent
type AdoptSession struct {
	Session   SessionImage // without the stream, the requests, and what the client sees
	Otherwise []Message    // end the session, if no heir lives
	Revision  uint64       // set by the director, which counts all wills of its sessions
	First     uint64       // the Revision of the session's first will; 0: it has had another agent
}

func (*AdoptSession) Type() Type       { return 5165 }
func (m *AdoptSession) String() string { return text(m) }
func (*AdoptSession) Facts() Facts     { return Facts{} }

func (m *AdoptSession) code(c *coder) {
	c.nested("session", &m.Session)
	list(c, "otherwise", &m.Otherwise, 1, plainMessage)
	if c.optional(m.Revision == 0 && m.First == 0) {
		num(c, "revision", &m.Revision)
	}
	if c.optional(m.First == 0) {
		num(c, "first", &m.First)
	}
}

// OfferHeir says that an agent adopts the sessions of other daemons. It is repeated every second. An agent's will has a last one, without
// a Daemon, which says that the agent has ended.
//
//	agent → control clientagent
type OfferHeir struct {
	Daemon  do.ID  // the node of the agent
	Address string // where clients reach the agent; empty: it adopts none any more
	Worker  uint8  // the sender's index among the workers of its agent
	Workers uint8  // their number, or 0 for one; the id of a session says which of them adopts it
}

func (*OfferHeir) Type() Type       { return 5166 }
func (m *OfferHeir) String() string { return text(m) }
func (*OfferHeir) Facts() Facts     { return Facts{} }

func (m *OfferHeir) code(c *coder) {
	c.id("daemon", &m.Daemon)
	c.string("address", &m.Address)
	if c.optional(m.Worker == 0 && m.Workers == 0) {
		num(c, "worker", &m.Worker)
	}
	if c.optional(m.Workers == 0) {
		num(c, "workers", &m.Workers)
	}
}

// ClaimSession says that the client of a session has come to the sender, which does not have it. If that happens again and the client
// has not returned in between, the session moves to the sender.
//
//	agent → session
type ClaimSession struct {
	Token []byte // the SHA-256 hash of the one in ClientReturn
}

func (*ClaimSession) Type() Type       { return 5168 }
func (m *ClaimSession) String() string { return text(m) }
func (*ClaimSession) Facts() Facts     { return Facts{} }
func (m *ClaimSession) code(c *coder)  { c.bytes("token", &m.Token) }

// Ejected says that a session has ended for a reason after which its client must not log in again. The client may have
// missed that, and may ask any agent for the session.
//
//	agent → control clientagent
type Ejected struct {
	Session do.ID
	Reason  Reason
	Text    string
}

func (*Ejected) Type() Type       { return 5853 }
func (m *Ejected) String() string { return text(m) }
func (*Ejected) Facts() Facts     { return Facts{} }

func (m *Ejected) code(c *coder) {
	c.id("session", &m.Session)
	num(c, "reason", &m.Reason)
	c.string("text", &m.Text)
}

// CutOff tells an agent's core that its daemon does not reach the others, which are about to adopt its sessions; or that it does again.
//
//	the shell of an agent → its core
type CutOff struct{ Is bool }

func (*CutOff) Type() Type       { return 5167 }
func (m *CutOff) String() string { return text(m) }
func (*CutOff) Facts() Facts     { return Facts{} }
func (m *CutOff) code(c *coder)  { c.bool("is", &m.Is) }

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
