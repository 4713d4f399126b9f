package wire

import "github.com/otpd/otpd/do"

// What a client cannot tell from the values that it gets: why an object's positions are far apart, and whether its own
// inputs are queued. The frames are only for clients with ReadsTiming.

// SlowSteps names the objects that a slow tick is about to move. Each such tick repeats it.
//
//	AI → all agents
type SlowSteps struct {
	Steps []SlowStep
}

// Type implements Body.
func (*SlowSteps) Type() Type       { return 5810 }
func (m *SlowSteps) String() string { return text(m) }

// Facts implements Body.
func (*SlowSteps) Facts() Facts    { return Facts{} }
func (m *SlowSteps) code(c *coder) { list(c, "steps", &m.Steps, 4, nest[*SlowStep]) }

// SlowStep is one object's part of SlowSteps.
type SlowStep struct {
	DO     do.ID
	At     do.Location // a node that has not subscribed to it is spared the step
	Period uint16      // of the tick, in milliseconds; 0: something else has moved the object
}

func (m *SlowStep) code(c *coder) {
	c.id("do", &m.DO)
	c.location("at", &m.At)
	num(c, "period", &m.Period)
}

// InputsWait says that an object's inputs have come faster than its rate lets the AI use them.
//
//	AI → the session that has sent them
type InputsWait struct {
	DO   do.ID
	Wait uint16 // as in ClientInputsWait
}

// Type implements Body.
func (*InputsWait) Type() Type       { return 5812 }
func (m *InputsWait) String() string { return text(m) }

// Facts implements Body.
func (m *InputsWait) Facts() Facts { return Facts{DO: m.DO} }

func (m *InputsWait) code(c *coder) {
	c.id("do", &m.DO)
	num(c, "wait", &m.Wait)
}

// ClientIntervals says how far apart the positions of some objects come while they keep moving, because of detail, a
// budget or a slow tick. An object's interval is 0 until such a frame names it, and again after each ClientEnter.
type ClientIntervals struct {
	Complete bool   // the agent knows the intervals of all objects. Until a frame of the session says so, it does not
	Interval uint16 // milliseconds; 0: at most 240
	Aliases  []uint32
}

// FrameType implements Frame.
func (*ClientIntervals) FrameType() FrameType { return FrameClientIntervals }
func (m *ClientIntervals) String() string     { return text(m) }

func (m *ClientIntervals) code(c *coder) {
	c.bool("complete", &m.Complete)
	num(c, "interval", &m.Interval)
	list(c, "aliases", &m.Aliases, 1, func(c *coder, v *uint32) { num(c, "alias", v) })
}

// ClientInputsWait says that the client's inputs for an object are queued in the AI, which is no faster than their
// rate. The queue lasts until the client has left out the steps of that time. Each such frame replaces the last.
type ClientInputsWait struct {
	Alias uint32
	Wait  uint16 // of the newest input, in milliseconds; at most 1,000
}

// FrameType implements Frame.
func (*ClientInputsWait) FrameType() FrameType { return FrameClientInputsWait }
func (m *ClientInputsWait) String() string     { return text(m) }

func (m *ClientInputsWait) code(c *coder) {
	num(c, "alias", &m.Alias)
	num(c, "wait", &m.Wait)
}
