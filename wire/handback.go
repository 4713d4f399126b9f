package wire

import "github.com/otpd/otpd/do"

// How calls and events keep their order when an object gets another AI. The State keeps new ones until the old AI has
// handled or returned those that it was sent.

// HandsBack says that the sender answers AskHandBack. It lasts until the sender's process ends.
//
//	AI → a state server, or all of them
type HandsBack struct {
	Turn  uint64 // as in WakeAI; 0: the sender has no role
	Ended bool   // it is the post-remove of an AI whose objects stay
}

func (*HandsBack) Type() Type       { return 5900 }
func (m *HandsBack) String() string { return text(m) }
func (m *HandsBack) Facts() Facts   { return Facts{} }

func (m *HandsBack) code(c *coder) {
	num(c, "turn", &m.Turn)
	c.bool("ended", &m.Ended)
}

// AskHandBack comes just before ChangingAI, if the class has calls, reviews or events for its AI.
//
//	state server, as the object → the old AI, if that and the new one have sent HandsBack
type AskHandBack struct {
	DO      do.ID
	Version do.Version
}

func (*AskHandBack) Type() Type       { return 5901 }
func (m *AskHandBack) String() string { return text(m) }
func (m *AskHandBack) Facts() Facts   { return Facts{DO: m.DO} }

func (m *AskHandBack) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
}

// HandedBack answers AskHandBack, behind the calls and events that the AI returns.
//
//	AI → the object
type HandedBack struct {
	DO      do.ID
	Version do.Version // of the question
}

func (*HandedBack) Type() Type       { return 5902 }
func (m *HandedBack) String() string { return text(m) }
func (m *HandedBack) Facts() Facts   { return Facts{DO: m.DO, Waits: WhileBusy} }

func (m *HandedBack) code(c *coder) {
	c.id("do", &m.DO)
	c.version(&m.Version)
}
