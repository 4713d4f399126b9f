package admin

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"net/http"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
)

// otpd repl --ai changes objects over the bus, so that it gets answers and updates in order. It reports each change
// here first, and its outcome afterwards.

func (s *Server) replSubject() Subject {
	return Subject{Title: "For otpd repl", Routes: []Route{
		{
			Method: "POST", Path: "/repl", Role: api.RoleDeveloper, Handle: s.replBegin,
			Summary: "Adds a change to the audit log. Returns `ticket`.",
		},
		{
			Method: "PUT", Path: "/repl/{ticket}", Role: api.RoleDeveloper, Handle: s.replEnd,
			Summary: "Completes that entry with its `outcome`.",
		},
	}}
}

// replEntry is an entry of the audit log that waits for its outcome.
type replEntry struct {
	outcome chan api.Outcome // with room for one
	written chan error       // the same
}

func (s *Server) replBegin(r *Request) (any, error) {
	var asked api.ReplChange
	if err := r.Decode(&asked); err != nil {
		return nil, err
	}
	change, err := r.describeReplChange(&asked)
	if err != nil {
		return nil, err
	}

	ticket := rand.Text()
	entry := replEntry{make(chan api.Outcome, 1), make(chan error, 1)}
	begun := make(chan struct{})
	s.replEntries.Store(ticket, entry)
	s.Go(func(ctx context.Context) {
		defer s.replEntries.Delete(ticket)
		entry.written <- r.Audit(change, func(*Change) error {
			close(begun)
			return entry.await(ctx)
		})
	})

	select {
	case <-begun:
		return api.ReplTicket{Ticket: ticket}, nil
	case err := <-entry.written:
		return nil, err
	}
}

// await returns the outcome as an error for Request.Audit. It has no details, because these may quote a secret.
func (e replEntry) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 5*RequestTime) // a call of the repl has a minute
	defer cancel()

	select {
	case outcome := <-e.outcome:
		if outcome == api.OutcomeDone {
			return nil
		}
		if outcome == api.OutcomeRefused {
			return Errorf(http.StatusUnprocessableEntity, "the repl got an error")
		}
	case <-ctx.Done():
	}
	return Errorf(http.StatusGatewayTimeout, "the repl has reported no answer")
}

func (s *Server) replEnd(r *Request) (any, error) {
	var told api.ReplOutcome
	if err := r.Decode(&told); err != nil {
		return nil, err
	}
	found, ok := s.replEntries.LoadAndDelete(r.Param("ticket"))
	if !ok {
		return nil, Errorf(http.StatusNotFound, "no entry with this ticket waits for its outcome")
	}

	entry := found.(replEntry)
	entry.outcome <- told.Outcome
	<-entry.written // it is the outcome again
	return nil, nil
}

func (r *Request) describeReplChange(asked *api.ReplChange) (Change, error) {
	change := Change{Action: "repl " + asked.Verb, Target: asked.Object.String(), Filing: r.filingByID(asked.Object)}
	if asked.Verb == "move" {
		change.New = asked.Location
		return change, nil
	}

	encoded, err := hex.DecodeString(asked.Fields)
	values := fields.Map(encoded)
	if err != nil || values.Valid() != nil || (asked.Verb != "set" && asked.Verb != "call") {
		return change, Errorf(http.StatusBadRequest, "this is neither a move, nor a set or call with its fields")
	}
	schema, err := r.Server.Schema(r.Context())
	if err != nil {
		return change, err
	}

	const role = api.RoleDeveloper // only these read the log
	for _, dog := range schema.UberDOGs() {
		if dog.ID == asked.Object {
			change.New = ShowAll(role, schema.Class(dog.Class), values)
			return change, nil
		}
	}

	if o, err := r.Entry(asked.Object); err == nil { // else the change will fail, too
		change.New = ShowAll(role, o.Class, values)
		change.Old = ShowAll(role, o.Class, o.Fields.Filter(func(n fields.Number) bool {
			_, changes := values.Get(n)
			return changes
		}))
	}
	return change, nil
}
