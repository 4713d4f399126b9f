package wire

import "github.com/otpd/otpd/do"

// How an AI gets to act before a player's object leaves memory. An AI with OnBeforeLeave says so by LeaveHook. A State
// then holds back the removal of a player's object of that AI, and sends AskLeave. The AI answers with a Bundle that
// ends with OpLeave, so that the changes of the hook and the removal are applied together.

// LeaveHook says that the sender wants AskLeave. It lasts until DeleteAIObjects, or a WakeAI with a later Turn.
//
//	AI → a state server, or all of them
type LeaveHook struct {
	Turn uint64 // as in WakeAI; 0: the sender has no role
}

func (*LeaveHook) Type() Type       { return 5790 }
func (m *LeaveHook) String() string { return text(m) }
func (m *LeaveHook) Facts() Facts   { return Facts{} }
func (m *LeaveHook) code(c *coder)  { num(c, "turn", &m.Turn) }

// AskLeave says that an object is to leave memory, and waits for an OpLeave. It is repeated each second until the State
// gives up and removes the object.
//
//	state server → the AI of the object, if that has sent LeaveHook
type AskLeave struct {
	DO      do.ID
	Version do.Version
}

func (*AskLeave) Type() Type       { return 5791 }
func (m *AskLeave) String() string { return text(m) }
func (m *AskLeave) Facts() Facts   { return Facts{DO: m.DO} }

func (m *AskLeave) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
}
