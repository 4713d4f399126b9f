// Package tracing sends OpenTelemetry traces that follow a client's call through its handler to the database. Only programs that
// import it link OpenTelemetry.
//
//	Start: func(repo *ai.Repository) error { return tracing.Start(repo) }
//
// Each call or event that the process handles has a span, "Avatar.Buy" for example, from the start of the handler until its changes were
// accepted or undone. Each wait of the handler is a span below it: a call, a question to the database, a commit. The handler's context
// has the span, so the game and its libraries can add their own. Arguments and replies are not recorded; errors are.
//
// A daemon adds the span of a client's call, above the handler's, and that of the database's write, below a commit's. It does so if its
// program imports this package, as otpd does. A call to another process starts a new trace there.
// https://github.com/otpd/otpd/blob/main/docs/operations/tracing.md lists the settings.
package tracing

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/wire"
)

// Start sends traces by OTLP over HTTP, as OpenTelemetry's environment variables say. Without OTEL_EXPORTER_OTLP_ENDPOINT or
// OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, with OTEL_SDK_DISABLED=true or with OTEL_TRACES_EXPORTER=none, it does nothing at all. With another
// protocol or exporter it logs a warning to slog's default and sends nothing: platforms set these variables for all programs, and they
// must not keep a game from starting. So the error is always nil.
//
// It sets OpenTelemetry's global tracer provider, and sends the last spans when Run ends. Call it before Run, and before Use and OnStop, so
// that the spans include the game's middleware and the last spans are not missed.
func Start(r *ai.Repository) error {
	provider, err := newProvider()
	if err != nil {
		slog.Warn("the game sends no traces", "err", err)
	}
	if provider == nil {
		return nil
	}
	otel.SetTracerProvider(provider)
	traceHandlers(r, provider.Tracer(scope), true)
	r.OnStop(func(ctx context.Context) error {
		return r.Offload(ctx, "send the last spans", func() error {
			if err := shutdown(provider); err != nil { // a collector that is away must not fail the game's end
				otel.Handle(err)
			}
			return nil
		})
	})
	return nil
}

// scope names this package in spans.
const scope = "github.com/otpd/otpd/tracing"

// newProvider returns a provider that exports as the environment says, or nil if that asks for no traces. The environment overrides the
// given attributes of its resource.
func newProvider(attributes ...attribute.KeyValue) (*sdk.TracerProvider, error) {
	if on, err := wanted(); !on {
		return nil, err
	}
	exporter, err := otlptracehttp.New(context.Background())
	if err != nil {
		return nil, fmt.Errorf("tracing: %w", err)
	}
	service := resource.Default() // which has the variables as they were at its first use
	for _, more := range []*resource.Resource{resource.NewSchemaless(attributes...), resource.Environment()} {
		if service, err = resource.Merge(service, more); err != nil {
			return nil, fmt.Errorf("tracing: %w", err)
		}
	}
	return sdk.NewTracerProvider(sdk.WithResource(service), sdk.WithBatcher(exporter), sdk.WithIDGenerator(ids{})), nil
}

func shutdown(provider *sdk.TracerProvider) error {
	ctx, cancel := context.WithTimeout(context.Background(), flushTime)
	defer cancel()
	return provider.Shutdown(ctx)
}

// flushTime is how long the end of a process waits for the collector.
const flushTime = 2 * time.Second

// wanted reports whether the environment asks for traces.
func wanted() (bool, error) {
	env := func(name string) string { return strings.ToLower(strings.TrimSpace(os.Getenv(name))) }
	otlp := func(setting string) string {
		return cmp.Or(env("OTEL_EXPORTER_OTLP_TRACES_"+setting), env("OTEL_EXPORTER_OTLP_"+setting))
	}
	exporter, protocol := cmp.Or(env("OTEL_TRACES_EXPORTER"), "otlp"), cmp.Or(otlp("PROTOCOL"), "http/protobuf")
	switch endpoint := otlp("ENDPOINT"); {
	case env("OTEL_SDK_DISABLED") == "true", exporter == "none":
		return false, nil
	case !slices.Contains(strings.Fields(strings.ReplaceAll(exporter, ",", " ")), "otlp"): // it may be a list
		return false, fmt.Errorf("tracing: OTEL_TRACES_EXPORTER is %q: want otlp or none, or give your own provider to tracing.Use", exporter)
	case endpoint == "":
		return false, nil
	case protocol != "http/protobuf":
		return false, fmt.Errorf("tracing: the OTLP protocol is %q: want http/protobuf, usually at port 4318, or give your own provider to tracing.Use", protocol)
	case !strings.HasPrefix(endpoint, "http://") && !strings.HasPrefix(endpoint, "https://"):
		return false, errors.New("tracing: the OTLP endpoint is not a URL such as http://collector:4318")
	}
	return true, nil
}

// Use traces the handlers of r with a provider that the program has set up itself. It is called in place of Start. Its traces begin at the
// handler: the daemon's span of the call is in another trace.
func Use(r *ai.Repository, provider trace.TracerProvider) {
	traceHandlers(r, provider.Tracer(scope), false)
}

// traceHandlers adds the middleware. derives says that the tracer's provider has the generator ids.
func traceHandlers(r *ai.Repository, tracer trace.Tracer, derives bool) {
	r.Use(func(ctx context.Context, in ai.Invocation, next ai.Next) (any, error) {
		if call := aicore.CallOf(ctx); derives && call != nil && call.Caller.Kind == do.KindSession {
			// This twin of the agent's span is never ended, and so not sent. It has the same ids, and the same verdict of the sampler.
			twin := startCall(tracer, callID{call.Caller, call.Context})
			ctx = trace.ContextWithRemoteSpanContext(ctx, twin.SpanContext())
		}
		ctx, span := tracer.Start(ctx, in.Class+"."+in.Field, trace.WithSpanKind(trace.SpanKindServer))
		if span.IsRecording() {
			caller := ai.CallerOf(ctx)
			span.SetAttributes(
				attribute.String("otpd.class", in.Class), attribute.Stringer("otpd.do", in.Object),
				attribute.Stringer("otpd.caller", caller.Channel), attribute.Bool("otpd.again", aicore.Again(ctx)),
			)
			if !caller.Account.IsZero() {
				span.SetAttributes(attribute.Stringer("user.id", caller.Account))
			}
			aicore.Observe(ctx, &run{tracer: tracer, span: span, secret: isSecret(r.Schema(), in)})
		}
		return next(ctx, in.Arg)
	})
}

// run has the span of one run of a handler.
type run struct {
	tracer trace.Tracer
	span   trace.Span
	secret bool // the handler is that of a secret field

	wait         trace.SpanContext // of the last commit, until Committed has used it
	began, ended time.Time
}

// Waits implements aicore.Observer. The span's name leaves out the ids in what, so that there are few names.
func (r *run) Waits(ctx context.Context, what string) func(error) {
	if !trace.SpanContextFromContext(ctx).IsValid() { // the library waits with a context of its own
		ctx, what = trace.ContextWithSpan(ctx, r.span), "save "+what
	}
	verb, _, _ := strings.Cut(what, " ")
	_, span := r.tracer.Start(ctx, verb, trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attribute.String("otpd.wait", what)))
	began := time.Now()
	return func(err error) {
		if verb == "commit" {
			r.wait, r.began, r.ended = span.SpanContext(), began, time.Now()
		}
		end(span, unlessSecret(err, r.secret))
	}
}

// Committed implements aicore.Observer.
func (r *run) Committed(id do.ID) *wire.TraceCommit {
	wait := r.wait
	if r.wait = (trace.SpanContext{}); !wait.IsSampled() {
		return nil
	}
	traceID, spanID := wait.TraceID(), wait.SpanID()
	return &wire.TraceCommit{DO: id, Trace: traceID[:], Span: spanID[:], Began: r.began.UnixNano(), Ended: r.ended.UnixNano()}
}

// Ended implements aicore.Observer.
func (r *run) Ended(err error) { end(r.span, unlessSecret(err, r.secret)) }

// isSecret reports whether the field of a handler is secret, or unknown.
func isSecret(schema *do.Schema, in ai.Invocation) bool {
	c := schema.Class(in.Class)
	return c == nil || c.FieldByName(in.Field) == nil || secret.Is(c.FieldByName(in.Field))
}

var errSecret = errors.New("the details are hidden, because the field is secret")

// unlessSecret replaces the error of a secret call, which may quote its argument.
func unlessSecret(err error, hidden bool) error {
	if err != nil && hidden {
		return errSecret
	}
	return err
}

func end(span trace.Span, err error, options ...trace.SpanEndOption) {
	if err != nil {
		span.SetStatus(codes.Error, strings.ToValidUTF8(err.Error(), "?")) // protobuf would refuse the whole batch
	}
	span.End(options...)
}

// callID names a client's call in all messages about it. The agent and the AI both derive the ids of the call's span from it, so no
// message has to carry them.
type callID struct {
	session do.Channel
	context uint32
}

// callKey is the key of a callID in the context of a new span.
type callKey struct{}

// startCall starts the root span of a call's trace. Its name does not depend on the call, because both sides must sample alike.
func startCall(tracer trace.Tracer, id callID) trace.Span {
	_, span := tracer.Start(context.WithValue(context.Background(), callKey{}, id), "call", trace.WithSpanKind(trace.SpanKindServer))
	return span
}

// ids is an IDGenerator of OpenTelemetry's SDK: the ids of a call's span are a hash of its callID, and all others are random.
type ids struct{}

func (ids) NewIDs(ctx context.Context) (trace.TraceID, trace.SpanID) {
	var b [sha256.Size]byte
	if id, ok := ctx.Value(callKey{}).(callID); ok {
		b = sha256.Sum256(binary.BigEndian.AppendUint32(id.session.ID[:], id.context))
	} else {
		_, _ = rand.Read(b[:]) // never fails
	}
	return trace.TraceID(b[:16]), trace.SpanID(b[16:24])
}

func (ids) NewSpanID(context.Context, trace.TraceID) (id trace.SpanID) {
	_, _ = rand.Read(id[:]) // never fails
	return id
}
