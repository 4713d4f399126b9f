package accounts

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Authenticator identifies a client without a password: by a platform's session ticket, a signed token, or a studio's own
// account system. It is called concurrently, on goroutines of its own, and only the login waits for it.
type Authenticator interface {
	// Authenticate returns the subject of a ticket. An error that wraps ErrTicket refuses the client. Any other error is
	// logged, and the client is told to try again.
	Authenticate(ctx context.Context, t auth.Ticket) (Subject, error)
}

// AuthenticatorFunc is a function as an Authenticator.
type AuthenticatorFunc func(ctx context.Context, t auth.Ticket) (Subject, error)

// Authenticate calls f.
func (f AuthenticatorFunc) Authenticate(ctx context.Context, t auth.Ticket) (Subject, error) {
	return f(ctx, t)
}

// Subject is the person that a ticket stands for.
type Subject struct {
	Issuer string // the system that knows the subject; Name is unique within it
	Name   string // the issuer's name for the subject, which never changes; not empty
}

// ErrTicket refuses a ticket: it is forged, expired, or for another game.
var ErrTicket = errors.New("the ticket is not valid")

// Anybody accepts every ticket and uses its text as the name. It is for demos and development.
func Anybody() Authenticator {
	return AuthenticatorFunc(func(_ context.Context, t auth.Ticket) (Subject, error) {
		if t.Text == "" {
			return Subject{}, fmt.Errorf("no name: %w", ErrTicket)
		}
		return Subject{Issuer: "anybody", Name: t.Text}, nil
	})
}

// maxAuthenticating is how many tickets are checked at once.
const maxAuthenticating = 64

// OnEnter logs a session in by a ticket.
func (s *service) OnEnter(ctx context.Context, t auth.Ticket) (auth.Identity, error) {
	if s.cfg.Authenticator == nil {
		return auth.Identity{}, refused(wire.CodeDenied, "ticket login is disabled")
	}
	if a, err := s.accountSoFar(ctx); err != nil {
		return auth.Identity{}, err
	} else if a != nil {
		return s.enterAgain(ctx, a, t)
	}
	from, end, err := s.beginLogin(ctx)
	if err != nil {
		return auth.Identity{}, err
	}
	defer end()
	who, err := s.authenticate(ctx, from.session, t)
	if err != nil {
		return auth.Identity{}, err
	}
	a, err := s.accountOfSubject(ctx, who)
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: enter as %q of %q: %w", who.Name, who.Issuer, err)
	}
	s.addresses.giveBack(from.network)
	return s.admit(ctx, a, from)
}

// enterAgain accepts a ticket for the account that the session has already.
func (s *service) enterAgain(ctx context.Context, a *account, t auth.Ticket) (auth.Identity, error) {
	session := s.caller(ctx).Channel
	network, err := s.countAddress(ctx, session)
	if err != nil {
		return auth.Identity{}, err
	}
	who, err := s.authenticate(ctx, session, t)
	if err != nil {
		return auth.Identity{}, err
	}
	if accountrow.SubjectKey(who.Issuer, who.Name) != a.name {
		return auth.Identity{}, loggedIn()
	}
	s.addresses.giveBack(network)
	return s.admitAgain(ctx, a)
}

// authenticate asks the Authenticator. Its errors are for the client.
func (s *service) authenticate(ctx context.Context, session do.Channel, t auth.Ticket) (Subject, error) {
	limited, cancel := context.WithTimeout(context.Background(), s.cfg.AuthenticatorTime)
	defer cancel()
	var who Subject
	err := s.offloadQueued(ctx, s.authenticating, session, 0, "ask the authenticator", func() (err error) {
		who, err = s.cfg.Authenticator.Authenticate(limited, t)
		if err == nil && who.Name == "" {
			err = errors.New("the authenticator gave no name")
		}
		return err
	})
	switch {
	case errors.Is(err, ErrTicket):
		s.counts.denied.Add(1)
		return Subject{}, refused(wire.CodeDenied, ErrTicket.Error())
	case errors.Is(err, wire.CodeOverload):
		return Subject{}, err
	case err != nil:
		s.log.Warn("accounts: authenticator", "session", session, "err", err)
		return Subject{}, refused(wire.CodeAway, "the login provider is unavailable, try again")
	}
	return who, nil
}

// accountOfSubject returns the account of a subject, and makes it at the first login. If two processes make it at once, the
// unique name lets only one succeed, and the other loads it.
func (s *service) accountOfSubject(ctx context.Context, who Subject) (*account, error) {
	name := accountrow.SubjectKey(who.Issuer, who.Name)
	for {
		a, err := s.store.byName(ctx, name)
		if !errors.Is(err, wire.CodeNoObject) {
			return a, err
		}
		a = &account{name: name, created: s.stamp(), label: cut(who.Issuer+"/"+who.Name, 255)}
		err = s.store.create(ctx, a)
		if err == nil {
			s.counts.registered.Add(1)
		}
		if !errors.Is(err, wire.CodeUnique) {
			return a, err
		}
	}
}

// cut shortens s to at most n bytes, and to whole characters.
func cut(s string, n int) string {
	if len(s) > n {
		s = strings.ToValidUTF8(s[:n], "")
	}
	return s
}
