// Package tracing sends OpenTelemetry traces of a game's handlers. Only programs that import it link OpenTelemetry.
//
//	Start: func(repo *ai.Repository) error { return tracing.Start(repo) }
//
// Each call or event that the process handles is a trace. Its root span, "Avatar.Buy" for example, lasts from the start of the handler until
// its changes were accepted or undone. Each wait of the handler is a span below it: a call, a question to the database, a commit. The
// handler's context has the span, so the game and its libraries can add their own. Arguments and replies are not recorded; errors are.
//
// The daemon adds no spans, and a call to another process starts a new trace there. docs/operations/tracing.md lists the settings.
package tracing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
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
	"github.com/otpd/otpd/internal/repository"
)

// Start sends traces by OTLP over HTTP, as OpenTelemetry's environment variables say. Without OTEL_EXPORTER_OTLP_ENDPOINT or
// OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, with OTEL_SDK_DISABLED=true or with OTEL_TRACES_EXPORTER=none, it does nothing at all. Another protocol
// or exporter is an error.
//
// It sets OpenTelemetry's global tracer provider, and sends the last spans when Run ends. Call it before Run, and before Use and OnStop, so
// that the spans include the game's middleware and the last spans are not missed.
func Start(r *ai.Repository) error {
	if on, err := wanted(); !on {
		return err
	}
	exporter, err := otlptracehttp.New(context.Background())
	if err != nil {
		return fmt.Errorf("tracing: %w", err)
	}
	service, err := resource.Merge(resource.Default(), resource.Environment()) // the default has the variables as they were at its first use
	if err != nil {
		return fmt.Errorf("tracing: %w", err)
	}
	provider := sdk.NewTracerProvider(sdk.WithResource(service), sdk.WithBatcher(exporter))
	otel.SetTracerProvider(provider)
	Use(r, provider)
	r.OnStop(func(ctx context.Context) error {
		return r.Offload(ctx, "send the last spans", func() error {
			// A collector that is away must not fail the game's end.
			limited, cancel := context.WithTimeout(context.Background(), flushTime)
			defer cancel()
			if err := provider.Shutdown(limited); err != nil {
				otel.Handle(err)
			}
			return nil
		})
	})
	return nil
}

// flushTime is how long the end of a process waits for the collector.
const flushTime = 2 * time.Second

// wanted reports whether the environment asks for traces.
func wanted() (bool, error) {
	otlp := func(setting string) string {
		return cmp.Or(os.Getenv("OTEL_EXPORTER_OTLP_TRACES_"+setting), os.Getenv("OTEL_EXPORTER_OTLP_"+setting))
	}
	exporter, protocol := cmp.Or(os.Getenv("OTEL_TRACES_EXPORTER"), "otlp"), cmp.Or(otlp("PROTOCOL"), "http/protobuf")
	switch endpoint := otlp("ENDPOINT"); {
	case strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true"), exporter == "none":
		return false, nil
	case exporter != "otlp":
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

// Use traces the handlers of r with a provider that the program has set up itself. It is called in place of Start.
func Use(r *ai.Repository, provider trace.TracerProvider) {
	tracer := provider.Tracer("github.com/otpd/otpd/tracing")
	r.Use(func(ctx context.Context, in ai.Invocation, next ai.Next) (any, error) {
		ctx, span := tracer.Start(ctx, in.Class+"."+in.Field, trace.WithSpanKind(trace.SpanKindServer))
		if span.IsRecording() {
			caller := ai.CallerOf(ctx)
			span.SetAttributes(
				attribute.String("otpd.class", in.Class), attribute.Stringer("otpd.do", in.Object),
				attribute.Stringer("otpd.caller", caller.Channel), attribute.Bool("otpd.again", ai.Again(ctx)),
			)
			if !caller.Account.IsZero() {
				span.SetAttributes(attribute.Stringer("user.id", caller.Account))
			}
			repository.Observe(ctx, run{tracer, span})
		}
		return next(ctx, in.Arg)
	})
}

// run has the span of one run of a handler.
type run struct {
	tracer trace.Tracer
	span   trace.Span
}

// Waits implements repository.Observer. The span's name leaves out the ids in what, so that there are few names.
func (r run) Waits(ctx context.Context, what string) func(error) {
	if !trace.SpanContextFromContext(ctx).IsValid() { // the library waits with a context of its own
		ctx, what = trace.ContextWithSpan(ctx, r.span), "save "+what
	}
	verb, _, _ := strings.Cut(what, " ")
	_, span := r.tracer.Start(ctx, verb, trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attribute.String("otpd.wait", what)))
	return func(err error) { end(span, err) }
}

// Ended implements repository.Observer.
func (r run) Ended(err error) { end(r.span, err) }

func end(span trace.Span, err error) {
	if err != nil {
		span.SetStatus(codes.Error, strings.ToValidUTF8(err.Error(), "?")) // protobuf would refuse the whole batch
	}
	span.End()
}
