package accounts

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// A guest's tokens work for as long as the account is a guest. Their field Expires is still kept at TokenLife after
// their last use: Config.ExpireGuests counts from there, and release 0.7.0 accepts a token only until then.

// guestDevice is the device of the tokens that Guest makes.
const guestDevice = "guest"

func (a *account) isGuest() bool { return accountrow.IsGuest(a.name) }

// OnGuest logs in by a token. It makes a new guest for the empty secret, and for a token whose account is gone.
func (s *service) OnGuest(ctx context.Context, r auth.Resumption) (auth.GuestLogin, error) {
	if !s.cfg.Guests {
		return auth.GuestLogin{}, refused(wire.CodeDenied, "this game has no guest login")
	}
	a, err := s.accountSoFar(ctx)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	if a != nil {
		return s.guestAgain(ctx, a, r.Secret)
	}

	from, end, err := s.beginLogin(ctx)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	defer end()

	token := parseToken(r.Secret)
	a, err = s.claimedAccount(ctx, token)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	if startsAnew(r.Secret, a) {
		return s.admitNewGuest(ctx, token, from)
	}

	if _, err := s.admitByToken(ctx, a, token, from); err != nil {
		return auth.GuestLogin{}, err
	}
	return s.guestLogin(a, r.Secret), nil
}

// startsAnew reports whether a secret asks for a new guest, given the account that it names.
func startsAnew(secret string, named *account) bool {
	return secret == "" || (named == nil && !parseToken(secret).account.IsZero())
}

func (s *service) admitNewGuest(ctx context.Context, sent presentedToken, from loginAttempt) (auth.GuestLogin, error) {
	if err := s.countNewGuest(from, sent); err != nil {
		return auth.GuestLogin{}, err
	}
	a, token, err := s.createGuest(ctx, from.session)
	if err != nil {
		return auth.GuestLogin{}, fmt.Errorf("accounts: create a guest: %w", err)
	}

	from.proof = s.tokenProof(parseToken(token.Secret))
	who, err := s.admit(ctx, a, from)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	return auth.GuestLogin{Identity: who, Token: token}, nil
}

// guestAgain answers the call Guest in a session that has its account already. If the session's first call has made
// that account and its answer was lost, the client still needs a token.
func (s *service) guestAgain(ctx context.Context, a *account, secret string) (auth.GuestLogin, error) {
	token := parseToken(secret)
	if token.account == a.id && s.findToken(a, token) != nil {
		if err := s.noteGuestLogin(ctx, a, token); err != nil { // a process of 0.7.0 may have served the login
			return auth.GuestLogin{}, err
		}
		if _, err := s.admitAgain(ctx, a); err != nil {
			return auth.GuestLogin{}, err
		}
		return s.guestLogin(a, secret), nil
	}

	named, err := s.claimedAccount(ctx, token)
	if err != nil {
		return auth.GuestLogin{}, err
	}
	if !a.isGuest() || !startsAnew(secret, named) {
		return auth.GuestLogin{}, loggedIn()
	}

	if _, err := s.admitAgain(ctx, a); err != nil {
		return auth.GuestLogin{}, err
	}
	issued, err := s.issueToken(ctx, a, guestDevice)
	return auth.GuestLogin{Identity: a.identity(), Token: issued}, err
}

// countNewGuest moves an attempt from the limit of failed logins to that of new guests, so that guests cannot keep
// the other players of their address out. A wrong token that gets no guest remains a failed login.
func (s *service) countNewGuest(from loginAttempt, token presentedToken) error {
	wait := s.newGuests.Take(from.network, s.now())
	if wait == 0 || token.account.IsZero() {
		s.addresses.GiveBack(from.network)
	}

	if wait > 0 {
		s.counts.limitedAddress.Add(1)
		return auth.Busy(wire.CodeRate, "too many attempts from this address to create a guest", wait)
	}
	return nil
}

// createGuest makes a guest account, or returns the one that an interrupted login of the session has made. To find
// that, the name is a digest of the session's id. If another account has the name, it gets one character longer.
// A new row has its token from the start, which saves a write.
func (s *service) createGuest(ctx context.Context, session do.Channel) (*account, auth.Token, error) {
	secret, err := s.hasher.bytes(tokenSecret)
	if err != nil {
		return nil, auth.Token{}, err
	}
	sum := sha256.Sum256(secret)
	stored := auth.StoredToken{Sum: sum[:], Expires: s.stamp().Add(s.cfg.TokenLife), Device: guestDevice}

	digest := accountrow.Digest(string(session.ID[:]))
	for length := 6; ; length++ {
		a := &account{name: auth.GuestPrefix + digest[:length], created: s.stamp(), maker: session.ID}
		a.tokens = []auth.StoredToken{stored}
		err := s.store.create(ctx, a)
		if err == nil {
			s.counts.registered.Add(1)
			return a, auth.Token{Secret: formatToken(a.id, secret), Expires: stored.Expires}, nil
		}
		if !errors.Is(err, wire.CodeUnique) || length == 12 {
			return nil, auth.Token{}, err
		}

		a, err = s.store.byName(ctx, a.name)
		if err != nil && !errors.Is(err, wire.CodeNoObject) {
			return nil, auth.Token{}, err
		}
		if err == nil && a.maker == session.ID {
			token, err := s.issueToken(ctx, a, guestDevice)
			return a, token, err
		}
	}
}

// guestLogin returns the answer to a login by a token, which the client keeps.
func (s *service) guestLogin(a *account, secret string) auth.GuestLogin {
	login := auth.GuestLogin{Identity: a.identity(), Token: auth.Token{Secret: secret}}
	if stored := s.findToken(a, parseToken(secret)); stored != nil {
		login.Token.Expires = stored.Expires
	}
	return login
}

// noteGuestLogin renews the token that a guest logs in with. The tokens of other accounts are not renewed, or anybody
// could keep one alive beyond TokenLife.
func (s *service) noteGuestLogin(ctx context.Context, a *account, token presentedToken) error {
	if !a.isGuest() {
		return nil
	}

	err := s.update(ctx, a, func() error {
		if stored := s.findToken(a, token); stored != nil && a.isGuest() {
			s.renew(stored)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("accounts: renew the token of %s: %w", a.id, err)
	}
	return nil
}

// renew never shortens a token: after a start with a clock that is behind, an earlier end could be over once the clock
// is corrected.
func (s *service) renew(t *auth.StoredToken) {
	if end := s.stamp().Add(s.cfg.TokenLife); end.After(t.Expires) {
		t.Expires = end
	}
}

// lastUsedToken returns the token that stands for a guest's login without one. It is zero if the guest has none.
func lastUsedToken(a *account) presentedToken {
	var last auth.StoredToken
	for _, t := range a.tokens {
		if len(t.Sum) == sha256.Size && t.Expires.After(last.Expires) {
			last = t
		}
	}

	if last.Sum == nil {
		return presentedToken{}
	}
	return presentedToken{a.id, [sha256.Size]byte(last.Sum)}
}

// signUpGuest gives a name and a password to an account that has neither: see canSignUp.
func (s *service) signUpGuest(ctx context.Context, a *account, c auth.Credentials) (auth.Identity, error) {
	session := s.caller(ctx).Channel
	if _, err := s.countAddress(ctx, session); err != nil {
		return auth.Identity{}, err
	}
	named, err := s.newAccount(ctx, session, c)
	if err != nil {
		return auth.Identity{}, err
	}
	if s.logins != nil { // the old name may be the only record of a login
		if err := s.logins.rows.recordFirst(ctx, a); err != nil {
			return auth.Identity{}, fmt.Errorf("accounts: sign up %s: %w", a.id, err)
		}
	}
	err = s.update(ctx, a, func() error {
		if !s.canSignUp(a) {
			return refused(wire.CodeConflict, "this guest has just signed up")
		}

		if a.isGuest() { // its tokens have had no end, so TokenLife begins now
			s.dropExpired(a)
			for i := range a.tokens {
				s.renew(&a.tokens[i])
			}
		}
		a.name, a.label, a.hash = named.name, named.label, named.hash
		a.renamed = true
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
