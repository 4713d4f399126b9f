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

// maxTokens is the most tokens that an account has: see makeRoomForToken.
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

// makeRoomForToken drops the oldest tokens. A guest loses those that it has not used for the longest time instead, and
// those of the call Guest last. Reset codes do not count, since anybody can ask for one.
func makeRoomForToken(a *account) {
	var codes, tokens []auth.StoredToken
	for _, t := range a.tokens {
		if isCode(t) {
			codes = append(codes, t)
		} else {
			tokens = append(tokens, t)
		}
	}

	if a.isGuest() {
		slices.SortStableFunc(tokens, func(x, y auth.StoredToken) int {
			switch {
			case (x.Device == guestDevice) == (y.Device == guestDevice):
				return x.Expires.Compare(y.Expires)
			case x.Device == guestDevice:
				return 1
			}
			return -1
		})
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
	a.tokens = slices.DeleteFunc(slices.Clone(a.tokens), func(t auth.StoredToken) bool {
		return !accountrow.TokenWorks(a.name, t.Sum, t.Expires, now)
	})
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

	a, err := s.claimedAccount(ctx, token)
	if err != nil {
		return auth.Identity{}, err
	}
	return s.admitByToken(ctx, a, token, from)
}

// admitByToken logs in to the account that a token names, if the token is valid. a is nil if there is no such account.
func (s *service) admitByToken(
	ctx context.Context, a *account, token presentedToken, from loginAttempt,
) (auth.Identity, error) {
	if a == nil || s.findToken(a, token) == nil {
		s.counts.denied.Add(1)
		return auth.Identity{}, wrongToken()
	}
	s.addresses.GiveBack(from.network)
	s.counts.resumed.Add(1)

	if err := s.noteGuestLogin(ctx, a, token); err != nil {
		return auth.Identity{}, err
	}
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

// claimedAccount returns the account that a token names, or nil if there is none. It does not check the secret:
// findToken does.
func (s *service) claimedAccount(ctx context.Context, token presentedToken) (*account, error) {
	if token.account.IsZero() {
		return nil, nil
	}
	a, err := s.store.byID(ctx, token.account)
	switch {
	case errors.Is(err, wire.CodeNoObject), errors.Is(err, wire.CodeNoClass):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("accounts: resume %s: %w", token.account, err)
	}
	return a, nil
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

	if err := s.noteGuestLogin(ctx, a, lastUsedToken(a)); err != nil {
		return auth.Identity{}, err
	}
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
