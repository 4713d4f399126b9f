package commands

import (
	"context"
	"fmt"
	"net/http"

	"github.com/otpd/otpd/internal/operator/api"
)

// AuditRepl adds a change by otpd repl --ai to the audit log of the daemon. end completes the entry. A daemon without
// an admin port gets no entry.
func (f *Local) AuditRepl(ctx context.Context, change api.ReplChange) (end func(api.Outcome), err error) {
	unaudited := func(why error) (func(api.Outcome), error) {
		Notef("this change is not in the audit log: %v", why)
		return func(api.Outcome) {}, nil
	}

	daemon, err := f.local()
	if err != nil {
		return unaudited(err)
	}
	daemon.transport.DisableKeepAlives = true // each change has a client of its own

	var entry api.ReplTicket
	err = daemon.Do(ctx, http.MethodPost, "/repl", change, &entry)
	if err != nil {
		return nil, fmt.Errorf("write the audit log: %w", err)
	}

	return func(outcome api.Outcome) {
		// After a failure, the outcome stays unknown.
		_ = daemon.Do(ctx, http.MethodPut, Path("repl", entry.Ticket), api.ReplOutcome{Outcome: outcome}, nil)
	}, nil
}
