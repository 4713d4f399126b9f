package repl

import (
	"context"
	"errors"

	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// Auditor adds a change to the audit log before it is made. end completes the entry.
type Auditor func(ctx context.Context, change api.ReplChange) (end func(api.Outcome), err error)

// askAudited is ask for a request that changes something. The Auditor is told first, if the session is an AI's.
func (s *session) askAudited(ctx context.Context, change api.ReplChange, start func(request)) ([]byte, error) {
	if s.auditor == nil || !s.isAI() {
		return s.ask(ctx, start)
	}

	end, err := s.auditor(ctx, change)
	if err != nil {
		return nil, err
	}
	result, err := s.ask(ctx, start)
	end(outcomeOf(err))
	return result, err
}

// outcomeOf says what the error of a request means for its change.
func outcomeOf(err error) api.Outcome {
	r, refused := errors.AsType[*refusal](err)
	switch {
	case err == nil:
		return api.OutcomeDone
	// The handler of a call may have saved changes before its object was gone.
	case refused && !r.Code.OutcomeUnknown() && r.Code != wire.CodeGone:
		return api.OutcomeRefused
	}
	return api.OutcomeUnknown
}
