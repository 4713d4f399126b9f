package wire

import (
	"github.com/otpd/otpd/do"
)

// What a pure core receives from its own process: the time, and what happens to its connections. These are messages so that they
// are recorded and replayed like the others.

// Tick tells a pure core the time.
//
//	the shell of a core → its core
type Tick struct{ Unix int64 } // nanoseconds

func (*Tick) Type() Type       { return 5400 }
func (m *Tick) String() string { return text(m) }
func (*Tick) Facts() Facts     { return Facts{} }
func (m *Tick) code(c *coder)  { c.int("unix", &m.Unix) }

// LevelIs, for otpd's own packages, tells a pure core the level that it has to write. Until then that is NewestLevel.
//
//	the shell of a core → its core
type LevelIs struct{ Level Level }

func (*LevelIs) Type() Type       { return 5409 }
func (m *LevelIs) String() string { return text(m) }
func (*LevelIs) Facts() Facts     { return Facts{} }
func (m *LevelIs) code(c *coder)  { num(c, "level", &m.Level) }

// JournalIs, for otpd's own packages, tells a State whether its daemon's journal has failed. While it has, the State
// refuses the stored changes that the database would not take.
//
//	the shell of a State → its core
type JournalIs struct{ Failed bool }

func (*JournalIs) Type() Type       { return 5410 }
func (m *JournalIs) String() string { return text(m) }
func (*JournalIs) Facts() Facts     { return Facts{} }
func (m *JournalIs) code(c *coder)  { c.bool("failed", &m.Failed) }

// Flush says that an agent's core had to hand over its output. It changes nothing, but recordings contain it, because the time of
// writing decides what a session has been told.
//
//	the shell of an agent → its core
type Flush struct {
	Slot   uint16 // which part of the sessions
	Slots  uint16 // of how many
	Turn   uint16 // which part of these gets latest values even if nothing else is due; none if it is Turns
	Turns  uint16 // of how many
	Ticked bool   // instead of all that: the sessions for which a TickEnd has come; the member may be missing
}

func (*Flush) Type() Type       { return TypeFlush }
func (m *Flush) String() string { return text(m) }
func (*Flush) Facts() Facts     { return Facts{} }

func (m *Flush) code(c *coder) {
	num(c, "slot", &m.Slot)
	num(c, "slots", &m.Slots)
	num(c, "turn", &m.Turn)
	num(c, "turns", &m.Turns)
	if c.optional(!m.Ticked) {
		c.bool("ticked", &m.Ticked)
	}
}

// SessionOpened tells an agent's core of a new connection.
//
//	the shell of an agent → its core
type SessionOpened struct {
	Session   do.ID
	Remote    string
	Local     string
	Datagrams bool
	Token     []byte // random, for a client that comes back; empty: it cannot
	Carrier   string // as transport.Carrier names it
}

func (*SessionOpened) Type() Type       { return 5401 }
func (m *SessionOpened) String() string { return text(m) }
func (*SessionOpened) Facts() Facts     { return Facts{} }

func (m *SessionOpened) code(c *coder) {
	c.id("session", &m.Session)
	c.string("remote", &m.Remote)
	c.string("local", &m.Local)
	c.bool("datagrams", &m.Datagrams)
	c.bytes("token", &m.Token)
	c.string("carrier", &m.Carrier)
}

// SessionFrames has bytes from a client: whole frames of its stream, or one datagram.
//
//	the shell of an agent → its core
type SessionFrames struct {
	Session  do.ID
	Datagram bool
	Bytes    []byte
}

func (*SessionFrames) Type() Type       { return 5402 }
func (m *SessionFrames) String() string { return text(m) }
func (*SessionFrames) Facts() Facts     { return Facts{} }

func (m *SessionFrames) code(c *coder) {
	c.id("session", &m.Session)
	c.bool("datagram", &m.Datagram)
	c.bytes("bytes", &m.Bytes)
}

// SessionClosed tells an agent's core that a connection ended.
//
//	the shell of an agent → its core
type SessionClosed struct {
	Session do.ID
	Reason  string
	Goodbye bool // the client closed it to end its session
}

func (*SessionClosed) Type() Type       { return 5403 }
func (m *SessionClosed) String() string { return text(m) }
func (*SessionClosed) Facts() Facts     { return Facts{} }

func (m *SessionClosed) code(c *coder) {
	c.id("session", &m.Session)
	c.string("reason", &m.Reason)
	c.bool("goodbye", &m.Goodbye)
}

// SessionDrained tells an agent's core how much output of a session is still unwritten.
//
//	the shell of an agent → its core
type SessionDrained struct {
	Session do.ID
	Pending uint32 // bytes
	Text    uint32 // bytes of JSON that the output has become which was written since the last time
}

func (*SessionDrained) Type() Type       { return 5404 }
func (m *SessionDrained) String() string { return text(m) }
func (*SessionDrained) Facts() Facts     { return Facts{} }

func (m *SessionDrained) code(c *coder) {
	c.id("session", &m.Session)
	num(c, "pending", &m.Pending)
	if c.optional(m.Text == 0) {
		num(c, "text", &m.Text)
	}
}

// Drain tells an agent's core to let nobody in, and to tell its clients that the server will end. A later one replaces it.
//
//	the shell of an agent → its core
type Drain struct {
	Until int64  // when the server ends, unix nanoseconds; 0: it goes on after all
	To    string // where players can go on; empty: here, later
}

func (*Drain) Type() Type       { return 5406 }
func (m *Drain) String() string { return text(m) }
func (*Drain) Facts() Facts     { return Facts{} }

func (m *Drain) code(c *coder) {
	c.int("until", &m.Until)
	c.string("to", &m.To)
}
