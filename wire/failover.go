package wire

import "github.com/otpd/otpd/do"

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
}

func (*AdoptSession) Type() Type       { return 5165 }
func (m *AdoptSession) String() string { return text(m) }
func (*AdoptSession) Facts() Facts     { return Facts{} }

func (m *AdoptSession) code(c *coder) {
	c.nested("session", &m.Session)
	list(c, "otherwise", &m.Otherwise, 1, plainMessage)
}

// OfferHeir says that an agent adopts the sessions of other daemons. It is repeated every second. An agent's will has a last one, without
// a Daemon, which says that the agent has ended.
//
//	agent → control clientagent
type OfferHeir struct {
	Daemon  do.ID  // the node of the agent
	Address string // where clients reach the agent; empty: it adopts none any more
}

func (*OfferHeir) Type() Type       { return 5166 }
func (m *OfferHeir) String() string { return text(m) }
func (*OfferHeir) Facts() Facts     { return Facts{} }

func (m *OfferHeir) code(c *coder) {
	c.id("daemon", &m.Daemon)
	c.string("address", &m.Address)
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

// CutOff tells an agent's core that its daemon does not reach the others, which are about to adopt its sessions; or that it does again.
//
//	the shell of an agent → its core
type CutOff struct{ Is bool }

func (*CutOff) Type() Type       { return 5167 }
func (m *CutOff) String() string { return text(m) }
func (*CutOff) Facts() Facts     { return Facts{} }
func (m *CutOff) code(c *coder)  { c.bool("is", &m.Is) }
