package clientcore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// session is what a client knows of its session with an agent.
type session struct {
	id      do.ID
	account do.ID
	state   wire.SessionState
	ready   bool
	failure error
	onState []func()
}

// Ready reports whether the agent has welcomed this client.
func (s *session) Ready() bool { return s.ready }

// Err returns why the session ended, an *EjectError if the agent ended it, or nil.
func (s *session) Err() error { return s.failure }

// Session returns the id that the agent gave the session.
func (s *session) Session() do.ID { return s.id }

// Account returns the account of the session, zero before login.
func (s *session) Account() do.ID { return s.account }

// SessionState returns the state of the session.
func (s *session) SessionState() wire.SessionState { return s.state }

// OnChange calls fn once, after the next change of readiness, session state or failure.
func (s *session) OnChange(fn func()) { s.onState = append(s.onState, fn) }

// changed calls the functions that wait for a change of the session.
func (s *session) changed() {
	hooks := s.onState
	s.onState = nil
	for _, f := range hooks {
		f()
	}
}
