package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Clients repeat a login that an outage has interrupted, and the first attempt may have created the account. So a new
// account names the session that has created it, its maker, until a login to it has been answered. The maker's next
// attempt continues with that account, in whichever process.

// signUpAgain answers a sign-up with the name of the account that the session has already.
func (s *service) signUpAgain(ctx context.Context, a *account, c auth.Credentials) (auth.Identity, error) {
	if err := s.tryName(a.name); err != nil {
		return auth.Identity{}, err
	}

	v, err := s.check(ctx, s.caller(ctx).Channel, a, c.Password)
	if err != nil {
		return auth.Identity{}, err
	}
	if !v.ok {
		return auth.Identity{}, loggedIn()
	}

	s.names.Reset(a.name)
	return s.admitAgain(ctx, a)
}

// continueSignUp answers a sign-up whose name exists. If the same player's earlier attempt has created that account, it
// logs in. The player's session may have ended with the outage, so the password has to tell.
func (s *service) continueSignUp(ctx context.Context, name, password string, from loginAttempt) (auth.Identity, error) {
	a, err := s.store.byName(ctx, name)
	if err != nil && !errors.Is(err, wire.CodeNoObject) {
		s.names.GiveBack(name) // as in OnLogin
		return auth.Identity{}, fmt.Errorf("accounts: register %s: %w", name, err)
	}
	if err != nil || a.maker.IsZero() {
		return auth.Identity{}, nameTaken()
	}

	v, err := s.check(ctx, from.session, a, password)
	if err != nil {
		return auth.Identity{}, err
	}
	if !v.ok {
		return auth.Identity{}, nameTaken()
	}

	if a.maker != from.session.ID && s.sessions.alive(ctx, do.Session(a.maker), a.id) {
		return auth.Identity{}, nameTaken()
	}

	s.names.Reset(name)
	from.proof = s.passwordProof(from.session, password, a.hash, v)
	return s.admit(ctx, a, from)
}

// forgetMaker ends the time in which the sign-up of an account can be repeated. It writes after the login's answer has
// left, so that a crash cannot keep the write and lose the answer.
func (s *service) forgetMaker(a *account) {
	if a.maker.IsZero() {
		return
	}

	stored := *a
	s.afterAnswer(func(ctx context.Context) {
		_ = s.update(ctx, &stored, func() error { // if this fails, the next login tries again
			stored.maker = do.ID{}
			return nil
		})
	})
}

// makerDevice marks the entry of Account.Tokens that has the maker's id in place of a sum. The entry has always
// expired, so nobody can log in with it, and programs that do not know it drop it. Games need no new column that way.
const makerDevice = "maker"

// withMaker returns the value of Account.Tokens.
func withMaker(tokens []auth.StoredToken, maker do.ID) []auth.StoredToken {
	if maker.IsZero() {
		return tokens
	}
	return append(slices.Clip(tokens), auth.StoredToken{Sum: maker[:], Device: makerDevice})
}

// splitMaker reads what withMaker has written.
func splitMaker(stored []auth.StoredToken) (tokens []auth.StoredToken, maker do.ID) {
	for _, t := range stored {
		if t.Device == makerDevice && len(t.Sum) == len(maker) { // the sum of a token is longer
			maker = do.ID(t.Sum)
		} else {
			tokens = append(tokens, t)
		}
	}
	return tokens, maker
}
