package tracing

import (
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/secret"
	"github.com/otpd/otpd/wire"
)

// agentSpans has a span for each call that an agent forwards, until its reply comes. It is owned by the agent's goroutine.
type agentSpans struct {
	tracer  trace.Tracer
	classOf func(do.ID) *do.Class
	open    map[callID]openCall // the sampled ones
	swept   int64               // when expire last looked, in unix nanoseconds
}

type openCall struct {
	span     trace.Span
	deadline int64
	secret   bool
}

// replyGrace is how long after a call's deadline the agent gives up on its reply.
const replyGrace = int64(time.Second)

// Sent implements wire.Observer.
func (a *agentSpans) Sent(messages []wire.Message) {
	for i := range messages {
		if call, ok := messages[i].Body.(*wire.Call); ok {
			a.begin(call)
		}
	}
}

func (a *agentSpans) begin(call *wire.Call) {
	id := callID{call.Caller, call.Context}
	if _, repeated := a.open[id]; repeated {
		return
	}
	span := startCall(a.tracer, id)
	if !span.IsRecording() {
		return
	}
	hidden := true // unless the field is known
	if class := a.classOf(call.DO); class != nil && class.Field(call.Field) != nil {
		f := class.Field(call.Field)
		span.SetName("call " + class.Name() + "." + f.Name)
		hidden = secret.Is(f)
	}
	span.SetAttributes(attribute.Stringer("otpd.do", call.DO), attribute.Stringer("otpd.caller", call.Caller))
	if !call.Account.IsZero() {
		span.SetAttributes(attribute.Stringer("user.id", call.Account))
	}
	a.open[id] = openCall{span, call.Deadline, hidden}
}

// Received implements wire.Observer.
func (a *agentSpans) Received(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.CallReply:
		a.end(m.To, b.Context, b.Code, b.Text)
	case *wire.Failed:
		a.end(m.To, b.Context, b.Code, b.Text)
	case *wire.Tick:
		a.expire(b.Unix)
	}
}

func (a *agentSpans) end(to []do.Channel, context uint32, code wire.Code, text string) {
	for _, session := range to {
		id := callID{session, context}
		if call, ok := a.open[id]; ok {
			delete(a.open, id)
			end(call.span, unlessSecret(errorOf(code, text), call.secret))
		}
	}
}

// expire ends the spans of calls whose reply does not come here, because it was lost, or because the session has ended or moved.
func (a *agentSpans) expire(now int64) {
	if now-a.swept < replyGrace {
		return
	}
	a.swept = now
	for id, call := range a.open {
		if now > call.deadline+replyGrace {
			delete(a.open, id)
			end(call.span, errorOf(wire.CodeUnknown, "no reply has reached this agent"))
		}
	}
}

func errorOf(code wire.Code, text string) error {
	if code == wire.CodeOK {
		return nil
	}
	return &wire.Error{Code: code, Text: text}
}
