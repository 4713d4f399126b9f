package accounts

import (
	"context"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A proof checks that what a client has logged in with still opens an account. A new password and a removed login end
// the account's sessions, but cannot find one whose login is under way. So a login asks its proof wherever it looks for
// a ban.
type proof func(ctx context.Context, a *account) error

func (p proof) check(ctx context.Context, a *account) error {
	if p == nil {
		return nil
	}
	return p(ctx, a)
}

// passwordProof is for a password that has fitted a hash. Another hash need not mean another password, since each login
// may upgrade it.
func (s *service) passwordProof(session do.Channel, password, hash string, checked checkResult) proof {
	return func(ctx context.Context, a *account) error {
		if a.hash == hash || (a.hash != "" && a.hash == checked.rehashed) {
			return nil
		}

		again, err := s.check(ctx, session, a, password)
		if err != nil || again.ok {
			return err
		}
		return wrongPassword()
	}
}

func (s *service) tokenProof(token presentedToken) proof {
	return func(_ context.Context, a *account) error {
		if s.findToken(a, token) == nil {
			return wrongToken()
		}
		return nil
	}
}

func (s *service) ticketProof(who Subject) proof {
	return func(ctx context.Context, a *account) error {
		own, err := s.leadsTo(ctx, who, a)
		if err != nil || own {
			return err
		}
		return refused(wire.CodeDenied, "this login has just been removed from its account")
	}
}
