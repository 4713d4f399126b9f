package repl

import (
	"context"
	"encoding/hex"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// Auditor adds a change to the audit log before it is made. end completes the entry.
type Auditor func(ctx context.Context, change api.ReplChange) (end func(api.Outcome), err error)

// audit tells the Auditor of a frame that an AI is about to send, if that changes something.
func (s *session) audit(ctx context.Context, encoded []byte) (end func(api.Outcome), err error) {
	if p, isAI := s.carrier.(*process); isAI && s.auditor != nil {
		if change := p.changeOf(encoded); change.Verb != "" {
			return s.auditor(ctx, change)
		}
	}
	return func(api.Outcome) {}, nil
}

// changeOf describes a frame. The result has no verb if the frame changes nothing.
func (p *process) changeOf(encoded []byte) (change api.ReplChange) {
	p.mu.Lock()
	defer p.mu.Unlock()

	frame, _, _ := wire.NextFrame(encoded) // send reports the error
	switch f := frame.(type) {
	case *wire.ClientSet:
		change = api.ReplChange{Verb: "set", Fields: hex.EncodeToString(f.Fields)}
		change.Object, _ = p.target(f.Ref)
	case *wire.ClientCall:
		args := fields.MapOf(fields.Pair{Number: f.Field, Value: f.Args})
		change = api.ReplChange{Verb: "call", Fields: hex.EncodeToString(args)}
		change.Object, _ = p.target(f.Ref)
	case *wire.ClientMove:
		change = api.ReplChange{Verb: "move", Location: f.Location.String()}
		change.Object, _ = p.target(f.Ref)
	}
	return change
}
