package tracing

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/observe"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/wire"
)

// A daemon starts before the game in its process, and must not import this package: all games would link OpenTelemetry.
func init() { observe.Start = startDaemon }

// daemon has the provider of one daemon's spans.
type daemon struct {
	provider *sdk.TracerProvider
	log      *slog.Logger
}

func startDaemon(name string, log *slog.Logger) (observe.Daemon, error) {
	provider, err := newProvider(attribute.String("service.name", "otpd"), attribute.String("service.instance.id", name))
	if provider == nil {
		return nil, err
	}
	return daemon{provider, log}, nil
}

// Agent implements observe.Daemon.
func (d daemon) Agent(classOf func(do.ID) *do.Class) wire.Observer {
	return &agentSpans{tracer: d.provider.Tracer(scope), classOf: classOf, open: map[callID]openCall{}}
}

// Database implements observe.Daemon.
func (d daemon) Database(engine string) wire.Observer {
	return &databaseSpans{tracer: d.provider.Tracer(scope), engine: engine, open: map[requestID]write{}}
}

// Close implements observe.Daemon.
func (d daemon) Close() {
	if err := shutdown(d.provider); err != nil {
		d.log.Warn("the last spans were not sent", "err", err)
	}
}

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

// databaseSpans remembers the last writes of a database role. A write does not say whose commit it carries, and may carry many. So its
// span is made afterwards, when an AI names a commit's span and object. It is owned by the role's goroutine.
type databaseSpans struct {
	tracer trace.Tracer
	engine string
	open   map[requestID]write
	recent []write // answered ones, oldest first
}

type requestID struct {
	from    do.Channel
	context uint32
}

// write is a request to write rows, from its arrival until its answer.
type write struct {
	rows         []do.ID
	began, ended time.Time
	err          error
}

const (
	remembered = 5 * time.Second       // for which an answered write is kept
	forgotten  = 10 * time.Minute      // after which an unanswered one is dropped
	noteTime   = 50 * time.Millisecond // that a TraceCommit is assumed to take at most, if the clocks disagree
)

// Received implements wire.Observer.
func (d *databaseSpans) Received(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.DBWriteAll:
		d.begin(requestID{m.From, b.Context}, b.Writes)
	case *wire.DBCommit:
		d.begin(requestID{m.From, b.Context}, b.Writes)
	case *wire.TraceCommit:
		d.attach(b, time.Now())
	}
}

func (d *databaseSpans) begin(id requestID, writes []wire.DBWrite) {
	if _, repeated := d.open[id]; repeated || id.context == 0 { // without a context there is no answer
		return
	}
	w := write{rows: make([]do.ID, len(writes)), began: time.Now()}
	for i := range writes {
		w.rows[i] = writes[i].DO
	}
	d.open[id] = w
}

// Sent implements wire.Observer. The role calls it at least once a second.
func (d *databaseSpans) Sent(messages []wire.Message) {
	now := time.Now()
	for _, m := range messages {
		facts := m.Body.Facts()
		if facts.Kind != wire.Answer || len(m.To) != 1 {
			continue
		}
		id := requestID{m.To[0], facts.Context}
		if w, ok := d.open[id]; ok {
			if failed, ok := m.Body.(*wire.Failed); ok {
				w.err = errorOf(failed.Code, failed.Text)
			}
			w.ended = now
			d.recent = append(d.recent, w)
			delete(d.open, id)
		}
	}
	for len(d.recent) > 0 && now.Sub(d.recent[0].ended) > remembered {
		d.recent[0] = write{}
		d.recent = d.recent[1:]
	}
	if len(d.recent) == 0 {
		maps.DeleteFunc(d.open, func(_ requestID, w write) bool { return now.Sub(w.began) > forgotten })
	}
}

// attach adds the span of a commit's write.
func (d *databaseSpans) attach(note *wire.TraceCommit, now time.Time) {
	w := d.writeOf(note, now)
	if w == nil || len(note.Trace) != len(trace.TraceID{}) || len(note.Span) != len(trace.SpanID{}) {
		return
	}
	parent := trace.ContextWithRemoteSpanContext(context.Background(), trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID(note.Trace), SpanID: trace.SpanID(note.Span), TraceFlags: trace.FlagsSampled,
	}))
	_, span := d.tracer.Start(parent, "write", trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(w.began), trace.WithAttributes(
		attribute.String("db.system.name", strings.ToLower(d.engine)), attribute.Int("otpd.rows", len(w.rows)), attribute.Stringer("otpd.do", note.DO),
	))
	end(span, w.err, trace.WithTimestamp(w.ended))
}

// writeOf returns the last write of the object that was answered during the commit, nil if the commit had nothing to write. If there is
// none by the AI's clock, it goes by the commit's duration alone.
func (d *databaseSpans) writeOf(note *wire.TraceCommit, now time.Time) (byDuration *write) {
	began, ended := time.Unix(0, note.Began), time.Unix(0, note.Ended)
	earliest := now.Add(-ended.Sub(began) - noteTime)
	for i := len(d.recent) - 1; i >= 0; i-- {
		switch w := &d.recent[i]; {
		case w.ended.Before(earliest) && w.ended.Before(began):
			return byDuration
		case !slices.Contains(w.rows, note.DO):
		case !w.ended.Before(began) && !w.ended.After(ended):
			return w
		case byDuration == nil && !w.ended.Before(earliest):
			byDuration = w
		}
	}
	return byDuration
}
