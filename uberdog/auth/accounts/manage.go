package accounts

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/internal/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Agents do not pass these calls on, so their caller is a process of the cluster. They are not limited like the attempts of players.

// OnCreateAccount makes an account without logging in.
func (s *service) OnCreateAccount(ctx context.Context, n auth.NewAccount) (auth.Identity, error) {
	if s.cfg.NoPasswords {
		return auth.Identity{}, errNoPasswords()
	}
	a, err := s.namedAccount(n.Login.Name)
	if err != nil {
		return auth.Identity{}, err
	}
	a.roles = distinct(n.Roles)
	if err := s.hash(ctx, s.caller(ctx).Channel, n.Login.Password, &a.hash); err != nil {
		return auth.Identity{}, err
	}
	if err := s.store.create(ctx, a); errors.Is(err, wire.CodeUnique) {
		return auth.Identity{}, nameTaken()
	} else if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: create %s: %w", a.displayName(), err)
	}
	s.counts.registered.Add(1)
	return a.identity(), nil
}

func errNoPasswords() error { return refused(wire.CodeDenied, "password login is disabled") }

// namedAccount checks a name, and returns an account that has only that.
func (s *service) namedAccount(typed string) (*account, error) {
	name, err := accountrow.Spelled(typed)
	if err != nil {
		return nil, err
	}
	a := &account{name: accountrow.Key(name), created: s.stamp()}
	if a.name != name {
		a.label = name
	}
	return a, nil
}

// OnSetPassword replaces a password. Whoever had the old one loses the account: its tokens and sessions end.
func (s *service) OnSetPassword(ctx context.Context, l auth.Login) (auth.Identity, error) {
	if s.cfg.NoPasswords {
		return auth.Identity{}, errNoPasswords()
	}
	a, err := s.accountByName(ctx, l.Name)
	if err != nil {
		return auth.Identity{}, err
	}
	if _, err := accountrow.Spelled(a.displayName()); err != nil {
		return auth.Identity{}, refused(wire.CodeDenied, "guests and accounts of external logins cannot log in with a password")
	}
	var hash string
	if err := s.hash(ctx, s.caller(ctx).Channel, l.Password, &hash); err != nil {
		return auth.Identity{}, err
	}
	err = s.update(ctx, a, func() error {
		a.hash, a.tokens = hash, nil
		return nil
	})
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: set the password of %s: %w", a.id, err)
	}
	s.names.forgive(a.name)
	return a.identity(), s.kick(a, "the account's password was changed")
}
