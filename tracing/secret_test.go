package tracing

import (
	"testing"

	"github.com/stretchr/testify/require"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// A game's check of a ticket or a password may quote it in its error.
func TestTheCallsOfAuthAreSecretWithoutTheMark(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, auth.Register(r))
	require.True(t, isSecret(r.Schema(), ai.Invocation{Class: "Auth", Field: "Enter"}), "in the handler's span")

	class, session, spans := r.Schema().Class("Auth"), do.Session(do.WellKnown(9)), tracetest.NewSpanRecorder()
	agent := agentSpans{
		tracer: sdk.NewTracerProvider(sdk.WithSampler(sdk.AlwaysSample()), sdk.WithSpanProcessor(spans)).Tracer(""), classOf: func(do.ID) *do.Class { return class },
		open: map[callID]openCall{},
	}
	agent.begin(&wire.Call{Context: 1, Caller: session, DO: auth.ID(), Field: class.FieldByName("Enter").Number})
	agent.end([]do.Channel{session}, 1, wire.CodeHandler, "the ticket 4711 is forged")
	require.Equal(t, errSecret.Error(), spans.Ended()[0].Status().Description)
}
