package wire

import "github.com/otpd/otpd/do"

// How a role outlasts processes that get it, and then fail to start.

// BeginAI asks for the calls and events that WakeAI.Hold has left with the States. StateDone follows them. It may be
// repeated.
//
//	AI process whose game has started → control stateserver
type BeginAI struct {
	Context uint32
	AI      do.Channel
	Turn    uint64
}

func (*BeginAI) Type() Type       { return 5930 }
func (m *BeginAI) String() string { return text(m) }
func (m *BeginAI) Facts() Facts   { return Facts{Kind: Request, Context: m.Context} }

func (m *BeginAI) code(c *coder) {
	num(c, "context", &m.Context)
	c.channel("ai", &m.AI)
	num(c, "turn", &m.Turn)
}

// KeepRole prolongs the grace of a role without a process, or of all seats of a pool without one. It is repeated.
//
//	daemon in which the role has failed to start → the role's state server
type KeepRole struct {
	Role do.Channel
}

func (*KeepRole) Type() Type       { return 5931 }
func (m *KeepRole) String() string { return text(m) }
func (*KeepRole) Facts() Facts     { return Facts{} }
func (m *KeepRole) code(c *coder)  { c.channel("role", &m.Role) }
