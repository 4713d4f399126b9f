package courier

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/rules/errortext"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

var errStaleAction = errors.New("its target has changed since the operator has seen it")

// checkSeen refuses an operator's message if its target no longer has the values that the operator has seen. It runs
// in the transaction of the method, so nothing can come between the two.
func checkSeen(target *binding.Instance, m *messagerow.Row) error {
	saved := func(f *do.Field) []byte {
		value, _ := target.Saved(f.Number)
		return value
	}
	if m.IsAction() && m.IsStale(target.Object().Class(), saved) {
		return errStaleAction
	}
	return nil
}

// senderOf returns how logs and the ledger name the sender of a message.
func senderOf(m *messagerow.Row) string {
	if m.IsAction() {
		return "operator " + m.Operator()
	}
	return m.SenderHandler
}

// refuseAction ends an operator's message that could not be delivered. The operator reads what a player would read of
// the error, because the rest may quote values that are hidden from them.
func (c *Courier) refuseAction(ctx context.Context, m *messagerow.Row, state messagerow.State, cause error) error {
	if ofMethod, ok := errors.AsType[*methodError](cause); ok {
		cause = ofMethod.error
	}

	outcome, why, concealed := messagerow.Refused, cause.Error(), false
	switch {
	case errors.Is(cause, errStaleAction):
		outcome = messagerow.Stale
	case state == messagerow.Failed:
		reply, hasMore := aicore.PublicReply(new(aicore.Incoming), cause)
		why, concealed = reply.Text, hasMore || errors.Is(cause, repository.ErrPanic)
	}
	if why == "" {
		why = errortext.Internal
	}

	err := c.write(ctx, m.Refuse(outcome, why, c.now()))
	if isRace(err) {
		return errStartAnew
	}
	if err == nil && concealed {
		c.repo.Report(fmt.Errorf("repository: message %s to %s from %s: %w", m.Name(), m.Target, senderOf(m), cause))
	}
	return err
}
