package wire

import "github.com/otpd/otpd/do"

// Mutes and maintenance, which operators order and agents enforce.

// Mute tells an agent's core that a player may not send fields with the keyword chat, or may again.
//
//	the shell of an agent → its core
type Mute struct {
	Player do.ID  // an account, or a session that has none
	Until  int64  // Unix nanoseconds; 0: the mute is lifted
	Text   string // what the player is told
}

func (*Mute) Type() Type       { return 5740 }
func (m *Mute) String() string { return text(m) }
func (*Mute) Facts() Facts     { return Facts{} }

func (m *Mute) code(c *coder) {
	c.id("player", &m.Player)
	c.int("until", &m.Until)
	c.string("text", &m.Text)
}

// Maintenance tells an agent's core that only staff may play, or that everybody may again.
//
//	the shell of an agent → its core
type Maintenance struct {
	Until  int64 // the expected end in Unix nanoseconds, which players are told; 0: it has ended
	Reason string
	Staff  []do.ID // accounts
}

func (*Maintenance) Type() Type       { return 5741 }
func (m *Maintenance) String() string { return text(m) }
func (*Maintenance) Facts() Facts     { return Facts{} }

func (m *Maintenance) code(c *coder) {
	c.int("until", &m.Until)
	c.string("reason", &m.Reason)
	list(c, "staff", &m.Staff, 1, plainID)
}

// MaintenanceLayout, for otpd's own packages, is the layout of package time that begins the text of ReasonMaintenance,
// unless the expected end has passed. The time is in the text because a close frame carries nothing else.
const MaintenanceLayout = "down for maintenance until 2006-01-02 15:04 UTC"
