package wire

import "github.com/otpd/otpd/do"

// How a session follows its avatar to the daemon that runs it. The client first shows that it reaches that daemon. The
// session then moves as at a shutdown, and the old agent adds what the client would have missed.

// ClientInvite asks the client to show that it reaches another agent: it dials To once, and sends ClientVisit there.
// The session goes on meanwhile, and ClientMoving may follow. It is sent only to clients with bit 32768 in their Hello.
type ClientInvite struct {
	To     string // as in ClientMoving
	Ticket []byte
}

func (*ClientInvite) FrameType() FrameType { return FrameClientInvite }
func (m *ClientInvite) String() string     { return text(m) }

func (m *ClientInvite) code(c *coder) {
	c.string("to", &m.To)
	c.bytes("ticket", &m.Ticket)
}

// ClientVisit is the only frame on a connection that answers ClientInvite. The agent closes it without an answer.
type ClientVisit struct {
	Ticket []byte // as in ClientInvite
}

func (*ClientVisit) FrameType() FrameType { return FrameClientVisit }
func (m *ClientVisit) String() string     { return text(m) }
func (m *ClientVisit) code(c *coder)      { c.bytes("ticket", &m.Ticket) }

// Handover is one step of a session towards the daemon of its avatar's AI.
//
//	agent → another agent
type Handover struct {
	Step    HandoverStep // 1: ask for a seat, 2: seat, 3: visited, 4: loaded, 5: missed
	Session do.ID
	Ticket  []byte    // with step 3: as in ClientVisit
	Missed  []Message // with step 5
}

// HandoverStep says what a Handover means.
type HandoverStep uint8

// The steps of a handover, in their order. TakeSessions comes between HandoverVisited and HandoverLoaded.
const (
	HandoverAsk     HandoverStep = 1 // the old agent asks for a seat
	HandoverSeat    HandoverStep = 2 // the next agent has reserved one
	HandoverVisited HandoverStep = 3 // the client has reached the sender
	HandoverLoaded  HandoverStep = 4 // the next agent hears all that the session sees
	HandoverMissed  HandoverStep = 5 // what the old agent has heard for the session since it made the image
)

func (*Handover) Type() Type       { return 5850 }
func (m *Handover) String() string { return text(m) }
func (*Handover) Facts() Facts     { return Facts{} }

func (m *Handover) code(c *coder) {
	num(c, "step", &m.Step)
	c.id("session", &m.Session)
	c.bytes("ticket", &m.Ticket)
	list(c, "missed", &m.Missed, 1, plainMessage)
}

// LocalAIs names the AIs that run in an agent's daemon, and whose players are to be there.
//
//	the shell of an agent → its core
type LocalAIs struct {
	AIs []do.Channel
}

func (*LocalAIs) Type() Type       { return 5851 }
func (m *LocalAIs) String() string { return text(m) }
func (*LocalAIs) Facts() Facts     { return Facts{} }
func (m *LocalAIs) code(c *coder)  { list(c, "ais", &m.AIs, 1, plainChannel) }

// AgentSynced says that the core has had everything that any node sent before the core asked for this.
//
//	the shell of an agent → its core
type AgentSynced struct {
	Waits uint32 // how many of the core's waits that ends, the oldest first
}

func (*AgentSynced) Type() Type       { return 5852 }
func (m *AgentSynced) String() string { return text(m) }
func (*AgentSynced) Facts() Facts     { return Facts{} }
func (m *AgentSynced) code(c *coder)  { num(c, "waits", &m.Waits) }
