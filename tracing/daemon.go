package tracing

import (
	"log/slog"

	"go.opentelemetry.io/otel/attribute"
	sdk "go.opentelemetry.io/otel/sdk/trace"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/observe"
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
