package accounts

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// A token is the account's id (16 bytes) and a random secret (32 bytes), in base64 for URLs. The account keeps the SHA-256 of
// the secret, since 256 random bits need no slow hash. Tokens are not signed: there is no key to share among processes, and
// each token can be revoked.
const tokenSecret = 32

// maxTokens is the most tokens that an account has; a new one replaces the oldest.
const maxTokens = 8

func wrongToken() error { return refused(wire.CodeDenied, "the token is invalid or has expired") }

// OnToken makes a token for the session's account.
func (s *service) OnToken(ctx context.Context, r auth.TokenRequest) (auth.Token, error) {
	if s.cfg.TokenLife < 0 {
		return auth.Token{}, refused(wire.CodeDenied, "token login is disabled")
	}
	a, err := s.callersAccount(ctx)
	if err != nil {
		return auth.Token{}, err
	}
	return s.issueToken(ctx, a, r.Device)
}

// issueToken adds a token to an account.
func (s *service) issueToken(ctx context.Context, a *account, device string) (auth.Token, error) {
	secret, err := s.hasher.bytes(tokenSecret)
	if err != nil {
		return auth.Token{}, err
	}
	expires := s.stamp().Add(s.cfg.TokenLife)
	sum := sha256.Sum256(secret)
	err = s.update(ctx, a, func() error {
		s.dropExpired(a)
		makeRoomForToken(a)
		a.tokens = append(a.tokens, auth.StoredToken{Sum: sum[:], Expires: expires, Device: device})
		return nil
	})
	if err != nil {
		return auth.Token{}, fmt.Errorf("accounts: token for %s: %w", a.id, err)
	}
	return auth.Token{Secret: formatToken(a.id, secret), Expires: expires}, nil
}

func formatToken(account do.ID, secret []byte) string {
	return base64.RawURLEncoding.EncodeToString(append(account[:], secret...))
}

// makeRoomForToken drops the oldest tokens. Reset codes do not count, since anybody can ask for one.
func makeRoomForToken(a *account) {
	var codes, tokens []auth.StoredToken
	for _, t := range a.tokens {
		if isCode(t) {
			codes = append(codes, t)
		} else {
			tokens = append(tokens, t)
		}
	}

	a.tokens = append(codes, tokens[max(0, len(tokens)-maxTokens+1):]...)
}

// OnRevoke removes tokens of the session's account.
func (s *service) OnRevoke(ctx context.Context, r auth.Revocation) (auth.Identity, error) {
	a, err := s.callersAccount(ctx)
	if err != nil {
		return auth.Identity{}, err
	}
	err = s.update(ctx, a, func() error {
		a.tokens = slices.DeleteFunc(slices.Clone(a.tokens), func(t auth.StoredToken) bool { return r.Device == "" || t.Device == r.Device })
		if s.cfg.ExpireGuests > 0 {
			s.postponeExpiry(a)
		}
		return nil
	})
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: revoke tokens of %s: %w", a.id, err)
	}
	return a.identity(), nil
}

func (s *service) dropExpired(a *account) {
	now := s.now()
	a.tokens = slices.DeleteFunc(slices.Clone(a.tokens), func(t auth.StoredToken) bool { return !t.Expires.After(now) })
}

// OnResume logs a session in by a token.
func (s *service) OnResume(ctx context.Context, r auth.Resumption) (auth.Identity, error) {
	token := parseToken(r.Secret)
	if a, err := s.accountSoFar(ctx); err != nil {
		return auth.Identity{}, err
	} else if a != nil && a.id == token.account {
		return s.admitAgain(ctx, a)
	}
	from, end, err := s.beginLogin(ctx)
	if err != nil {
		return auth.Identity{}, err
	}
	defer end()
	a, err := s.accountOfToken(ctx, token)
	if err != nil {
		return auth.Identity{}, err
	}
	if a == nil {
		s.counts.denied.Add(1)
		return auth.Identity{}, wrongToken()
	}
	s.addresses.GiveBack(from.network)
	s.counts.resumed.Add(1)
	from.proof = s.tokenProof(token)
	return s.admit(ctx, a, from)
}

// presentedToken is a token as a client has sent it. It is zero if that was malformed.
type presentedToken struct {
	account do.ID
	sum     [sha256.Size]byte
}

func parseToken(secret string) presentedToken {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(secret)
	if err != nil || len(raw) != len(do.ID{})+tokenSecret {
		return presentedToken{}
	}
	return presentedToken{do.ID(raw), sha256.Sum256(raw[len(do.ID{}):])}
}

// findToken returns the account's entry for a token, or nil if it is not valid.
func (s *service) findToken(a *account, token presentedToken) *auth.StoredToken {
	s.dropExpired(a)
	for i, t := range a.tokens {
		if subtle.ConstantTimeCompare(t.Sum, token.sum[:]) == 1 {
			return &a.tokens[i]
		}
	}
	return nil
}

// accountOfToken returns the account that a token logs in to, or nil if it is not valid.
func (s *service) accountOfToken(ctx context.Context, token presentedToken) (*account, error) {
	if token.account.IsZero() {
		return nil, nil
	}
	a, err := s.store.byID(ctx, token.account)
	switch {
	case errors.Is(err, wire.CodeNoObject), errors.Is(err, wire.CodeNoClass):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("accounts: resume %s: %w", token.account, err)
	case s.findToken(a, token) == nil:
		return nil, nil
	}
	return a, nil
}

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

	var login auth.GuestLogin
	if a != nil {
		s.addresses.GiveBack(from.network)
		s.counts.resumed.Add(1)
		if login, err = s.guestLogin(ctx, a, r.Secret); err != nil {
			return auth.GuestLogin{}, err
		}
	} else if err := s.countNewGuest(from, token); err != nil {
		return auth.GuestLogin{}, err
	} else if a, login.Token, err = s.createGuest(ctx, from.session); err != nil {
		return auth.GuestLogin{}, fmt.Errorf("accounts: create a guest: %w", err)
	}

	from.proof = s.tokenProof(parseToken(login.Token.Secret))
	if login.Identity, err = s.admit(ctx, a, from); err != nil {
		return auth.GuestLogin{}, err
	}
	return login, nil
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
			// After a start with a clock that is behind, an earlier end could be over once the clock is corrected.
			if end := s.stamp().Add(s.cfg.TokenLife); end.After(stored.Expires) {
				stored.Expires = end
			}
			return nil
		})
		if err != nil {
			return auth.GuestLogin{}, fmt.Errorf("accounts: renew the token of %s: %w", a.id, err)
		}
	}
	return auth.GuestLogin{Identity: a.identity(), Token: auth.Token{Secret: secret, Expires: stored.Expires}}, nil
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

// Anybody accepts every ticket and uses its text as the name of the Subject. It is for demos and development.
func Anybody() Authenticator {
	return AuthenticatorFunc(func(_ context.Context, t auth.Ticket) (Subject, error) {
		if t.Text == "" {
			return Subject{}, fmt.Errorf("no name: %w", ErrTicket)
		}
		return Subject{Issuer: "anybody", Name: t.Text}, nil
	})
}

// OnEnter logs a session in by a ticket.
func (s *service) OnEnter(ctx context.Context, t auth.Ticket) (auth.Identity, error) {
	if s.cfg.Authenticator == nil {
		return auth.Identity{}, errNoTickets()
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
	s.addresses.GiveBack(from.network)
	from.proof = s.ticketProof(who)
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
	own, err := s.leadsTo(ctx, who, a)
	if err != nil {
		return auth.Identity{}, fmt.Errorf("accounts: enter %s again: %w", a.id, err)
	}
	if !own {
		return auth.Identity{}, loggedIn()
	}
	s.addresses.GiveBack(network)
	return s.admitAgain(ctx, a)
}

// authenticate asks the Authenticator. Its errors are for the client.
func (s *service) authenticate(ctx context.Context, session do.Channel, t auth.Ticket) (Subject, error) {
	nonce, err := s.sessionNonce(ctx, session)
	if err != nil {
		return Subject{}, err
	}

	queue := s.authenticating.of(t.Issuer)
	var who Subject
	err = s.offloadQueued(ctx, queue.work, session, 0, "ask the authenticator", func() (err error) {
		limited, cancel := context.WithTimeout(WithNonce(context.Background(), nonce), s.cfg.AuthenticatorTime)
		defer cancel()

		who, err = s.cfg.Authenticator.Authenticate(limited, t)
		if err == nil && who.Name == "" {
			err = errors.New("the authenticator gave no name")
		}
		return redact(err, t.Text)
	})
	switch {
	case errors.Is(err, ErrTicket):
		level := queue.noteRefusal(s.now())
		s.log.Log(ctx, level, "accounts: refused a ticket", "session", session, "err", err)
		s.counts.denied.Add(1)
		return Subject{}, refused(wire.CodeDenied, ErrTicket.Error())
	case errors.Is(err, wire.CodeOverload):
		return Subject{}, err
	case err != nil:
		s.log.Warn("accounts: authenticator", "session", session, "err", err)
		return Subject{}, refused(wire.CodeAway, "the login provider is unavailable, try again")
	}

	s.authenticating.noteSubject(who)
	if who.Issuer == t.Issuer {
		s.authenticating.learn(t.Issuer)
	}
	return who, nil
}

// accountNamedBy returns the account whose name is the key of a subject, and makes it if there is none. If two
// processes make it at once, the unique name lets only one succeed, and the other loads it.
func (s *service) accountNamedBy(ctx context.Context, who Subject) (*account, error) {
	name := who.key()
	for {
		a, err := s.store.byName(ctx, name)
		if !errors.Is(err, wire.CodeNoObject) {
			return a, err
		}
		if err := s.checkFormerOwners(ctx, who, do.ID{}); err != nil {
			return nil, err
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
