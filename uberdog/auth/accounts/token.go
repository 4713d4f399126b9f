package accounts

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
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
		if over := len(a.tokens) - maxTokens + 1; over > 0 {
			a.tokens = slices.Delete(a.tokens, 0, over)
		}
		a.tokens = append(a.tokens, auth.StoredToken{Sum: sum[:], Expires: expires, Device: device})
		return nil
	})
	if err != nil {
		return auth.Token{}, fmt.Errorf("accounts: token for %s: %w", a.id, err)
	}
	return auth.Token{Secret: base64.RawURLEncoding.EncodeToString(append(a.id[:], secret...)), Expires: expires}, nil
}

// OnRevoke removes tokens of the session's account.
func (s *service) OnRevoke(ctx context.Context, r auth.Revocation) (auth.Identity, error) {
	a, err := s.callersAccount(ctx)
	if err != nil {
		return auth.Identity{}, err
	}
	err = s.update(ctx, a, func() error {
		a.tokens = slices.DeleteFunc(slices.Clone(a.tokens), func(t auth.StoredToken) bool { return r.Device == "" || t.Device == r.Device })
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
	s.addresses.giveBack(from.network)
	s.counts.resumed.Add(1)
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
