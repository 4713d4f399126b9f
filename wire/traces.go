package wire

import "github.com/otpd/otpd/do"

// How a daemon adds its spans to OpenTelemetry traces.

// An Observer sees the messages of a role, for traces. It is called on the role's goroutine, must not block, and must not change the
// messages or keep the slice.
type Observer interface {
	// Received is called before the role handles a message.
	Received(m Message)
	// Sent is called with the messages that the role is about to send.
	Sent(messages []Message)
}

// TraceChannel returns the channel on which a database role that is traced hears TraceCommit. No other subscribes to it, so the message
// never reaches a daemon that could not decode it.
func TraceChannel() do.Channel { return do.ControlOf(do.RoleDatabase, do.WellKnown(1<<16+5190)) }

// TraceCommit names the OpenTelemetry span of a commit that has just ended, so that the database role can add its write to the trace.
//
//	AI → TraceChannel
type TraceCommit struct {
	DO    do.ID
	Trace []byte // 16 bytes
	Span  []byte // 8 bytes
	Began int64  // unix nanoseconds
	Ended int64
}

func (*TraceCommit) Type() Type       { return 5190 }
func (m *TraceCommit) String() string { return text(m) }
func (m *TraceCommit) Facts() Facts   { return Facts{DO: m.DO} }

func (m *TraceCommit) code(c *coder) {
	c.id("do", &m.DO)
	c.bytes("trace", &m.Trace)
	c.bytes("span", &m.Span)
	c.int("began", &m.Began)
	c.int("ended", &m.Ended)
}
