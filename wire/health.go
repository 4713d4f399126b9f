package wire

import "github.com/otpd/otpd/do"

// How operators learn which handlers of an AI process are slow, or have panicked.

// HealthChannel returns the channel on which AI processes hear AskHealth. Older ones do not subscribe to it, so the question never
// reaches a process that could not decode it.
func HealthChannel() do.Channel { return do.ControlOf(do.RoleStateServer, do.WellKnown(1<<16+5185)) }

// AskHealth asks every AI process for its Health.
//
//	daemon → HealthChannel
type AskHealth struct{}

func (*AskHealth) Type() Type       { return 5185 }
func (m *AskHealth) String() string { return text(m) }
func (*AskHealth) Facts() Facts     { return Facts{} }
func (*AskHealth) code(*coder)      {}

// Health is what an AI process says about itself. Counts are since its start. The sender is the AI of its objects.
//
//	AI → sender of AskHealth
type Health struct {
	Name      string
	Ticks     uint64
	LateTicks uint64
	Panics    uint64
	Slow      []Incident // the slowest run of each slow handler
	Panicked  []Incident // the last ones, oldest first
	Program   Program    // only for a daemon of BusProtocol 3 or later
}

func (*Health) Type() Type       { return 5186 }
func (m *Health) String() string { return text(m) }
func (*Health) Facts() Facts     { return Facts{} }

func (m *Health) code(c *coder) {
	c.string("name", &m.Name)
	num(c, "ticks", &m.Ticks)
	num(c, "late", &m.LateTicks)
	num(c, "panics", &m.Panics)
	list(c, "slow", &m.Slow, 7, nest[*Incident])
	list(c, "panicked", &m.Panicked, 7, nest[*Incident])
	if c.optional(m.Program == Program{}) {
		c.nested("program", &m.Program)
	}
}

// Incident is a run of a handler that was slow, or has panicked.
type Incident struct {
	Handler string
	Class   string // of DO
	DO      do.ID  // zero if the handler is not that of an object
	Unix    int64  // nanoseconds; of the last slow run
	Count   uint64 // of slow runs
	Took    int64  // nanoseconds
	Text    string // of the panic, with its stack
}

func (m *Incident) code(c *coder) {
	c.string("handler", &m.Handler)
	c.string("class", &m.Class)
	c.id("do", &m.DO)
	c.int("unix", &m.Unix)
	num(c, "count", &m.Count)
	c.int("took", &m.Took)
	c.string("text", &m.Text)
}
