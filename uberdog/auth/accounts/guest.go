package accounts

import (
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/internal/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// guestDevice is the device of the tokens that Guest makes.
const guestDevice = "guest"

// OnGuest logs in by a token, or as a new guest if the token is not valid.
func (s *service) OnGuest(ctx context.Context, r auth.Resumption) (auth.GuestLogin, error) {
	if !s.cfg.Guests {
		return auth.GuestLogin{}, refused(wire.CodeDenied, "this game has no guest login")
	}
	token := parseToken(r.Secret)
	if a, err := s.accountSoFar(ctx); err != nil {
		return auth.GuestLogin{}, err
	} else if a != nil && (a.identity().IsGuest() || s.findToken(a, token) != nil) {
		if _, err := s.admitAgain(ctx, a); err != nil {
			return auth.GuestLogin{}, err
		}
		return s.guestLogin(ctx, a, r.Secret)
	}
	from, end, err := s.beginLogin(ctx)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	defer end()
	a, err := s.accountOfToken(ctx, token)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	if a != nil {
		s.addresses.giveBack(from.network)
		s.counts.resumed.Add(1)
	} else if a, err = s.createGuest(ctx); err != nil { // this attempt counts for its address, which limits new rows
		return auth.GuestLogin{}, fmt.Errorf("accounts: create a guest: %w", err)
	}
	login, err := s.guestLogin(ctx, a, r.Secret)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	if login.Identity, err = s.admit(ctx, a, from); err != nil {
		return auth.GuestLogin{}, err
	}
	return login, nil
}

// createGuest makes an account with a random name. A name that is taken is drawn again, one character longer.
func (s *service) createGuest(ctx context.Context) (*account, error) {
	for length := 6; ; length++ {
		random, err := s.hasher.bytes(tokenSecret)
		if err != nil {
			return nil, err
		}
		a := &account{name: auth.GuestPrefix + accountrow.Digest(string(random))[:length], created: s.stamp()}
		err = s.store.create(ctx, a)
		if err == nil {
			s.counts.registered.Add(1)
		}
		if !errors.Is(err, wire.CodeUnique) || length == 12 {
			return a, err
		}
	}
}

// guestLogin returns the token for the client's next login: the one that it has sent, or a new one if that is not the account's.
// Only a guest's token is renewed. Otherwise anybody could keep a token alive beyond TokenLife.
func (s *service) guestLogin(ctx context.Context, a *account, secret string) (auth.GuestLogin, error) {
	token := parseToken(secret)
	stored := s.findToken(a, token)
	if stored == nil {
		issued, err := s.issueToken(ctx, a, guestDevice)
		return auth.GuestLogin{Identity: a.identity(), Token: issued}, err
	}
	if a.identity().IsGuest() {
		err := s.update(ctx, a, func() error {
			if stored = s.findToken(a, token); stored == nil {
				return wrongToken()
			}
			stored.Expires = s.stamp().Add(s.cfg.TokenLife)
			return nil
		})
		if err != nil {
			return auth.GuestLogin{}, fmt.Errorf("accounts: renew the token of %s: %w", a.id, err)
		}
	}
	return auth.GuestLogin{Identity: a.identity(), Token: auth.Token{Secret: secret, Expires: stored.Expires}}, nil
}

// signUpGuest gives a guest's account a name and a password.
func (s *service) signUpGuest(ctx context.Context, a *account, c auth.Credentials) (auth.Identity, error) {
	session := s.caller(ctx).Channel
	if _, err := s.countAddress(ctx, session); err != nil {
		return auth.Identity{}, err
	}
	named, err := s.newAccount(ctx, session, c)
	if err != nil {
		return auth.Identity{}, err
	}
	err = s.update(ctx, a, func() error {
		if !a.identity().IsGuest() {
			return refused(wire.CodeConflict, "this guest has just signed up")
		}
		a.name, a.label, a.hash = named.name, named.label, named.hash
		return nil
	})
	switch {
	case errors.Is(err, wire.CodeUnique):
		return auth.Identity{}, nameTaken()
	case err != nil:
		return auth.Identity{}, fmt.Errorf("accounts: sign up guest %s: %w", a.id, err)
	}
	return a.identity(), nil
}
