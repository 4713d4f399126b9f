package tracing

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"

	"go.opentelemetry.io/otel/trace"

	"github.com/otpd/otpd/do"
)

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
