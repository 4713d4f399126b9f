package wire

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// How an AI gets to act before a player's object leaves memory. A State holds back the removal of such an object, and
// sends AskLeave. The AI answers with a Bundle that ends with OpLeave, so that the changes of OnBeforeLeave and the
// removal are applied together.

// LeaveHook says that the sender has OnBeforeLeave, for which a departure also waits while its role has no process. It
// lasts until DeleteAIObjects, or a WakeAI with a later Turn.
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
// gives up and removes the object. Its sender is the player's session, if the State knows that.
//
//	state server → the AI of the object, if that has sent LeaveHook or HandsBack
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

// A barrier follows the requests of a session that has ended. An AI answers it when it has handled those. To an UberDOG
// or an AI it is a Call without an argument, and to an object a SetFields without fields. Both are invalid otherwise,
// so a process that knows no barriers refuses them at once.

// BarrierCall returns the barrier of a session for an UberDOG, or for the AI of an object.
func BarrierCall(context uint32, session do.Channel, id do.ID) *Call {
	return &Call{Context: context, Caller: session, DO: id, Field: fields.MaxNumber}
}

// IsBarrier reports whether the call is from BarrierCall.
func (m *Call) IsBarrier() bool { return m.Field == fields.MaxNumber && len(m.Args) == 0 }

// BarrierSet returns the barrier for an object.
func BarrierSet(context uint32, id do.ID) *SetFields {
	return &SetFields{Context: context, DO: id, Fields: fields.EmptyMap()}
}

// IsBarrier reports whether the set is from BarrierSet, provided that a session has sent it.
func (m *SetFields) IsBarrier() bool {
	return m.Context != 0 && len(m.Fields) == 1 && m.Fields.Len() == 0
}

// LoggingOut is the text of the CodeGone with which an agent answers GetNetworkAddress for a session that has ended,
// while it still waits to remove the objects of that session.
const LoggingOut = "the session has ended, and its last requests are being handled"
