package accounts

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"regexp"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Issuers is the Authenticator of a game with several providers. It chooses one by the ticket's Issuer.
type Issuers map[string]Authenticator

// Authenticate passes the ticket on. It refuses that of an unknown issuer.
func (all Issuers) Authenticate(ctx context.Context, t auth.Ticket) (Subject, error) {
	provider := all[t.Issuer]
	if provider == nil {
		return Subject{}, fmt.Errorf("%w: unknown issuer %q", ErrTicket, t.Issuer)
	}
	return provider.Authenticate(ctx, t)
}

func errNoTickets() error { return refused(wire.CodeDenied, "ticket login is disabled") }

// A nonce is the SHA-256 of a random secret that the client keeps (OpenID Connect Core 1.0, 15.5.2). So an ID token is
// useless to anybody else, and the client can still use it after the visit to the provider has ended its session.
const (
	nonceSecretBytes = 32
	nonceData        = "otpd.nonce" // its name in the session's data
)

type nonceKey struct{}

// NonceOf returns the nonce of the session whose ticket an Authenticator checks. It is empty if the session has not
// called Logins.Nonce.
func NonceOf(ctx context.Context) string {
	nonce, _ := ctx.Value(nonceKey{}).(string)
	return nonce
}

// WithNonce returns a context for which [NonceOf] returns the nonce. Tests of an Authenticator need it.
func WithNonce(ctx context.Context, nonce string) context.Context {
	return context.WithValue(ctx, nonceKey{}, nonce)
}

// OnNonce gives the calling session a nonce.
func (u *loginsUD) OnNonce(ctx context.Context, r auth.Resumption) (auth.Nonce, error) {
	session := u.accounts.caller(ctx).Channel
	if session.Kind != do.KindSession {
		return auth.Nonce{}, refused(wire.CodeDenied, "only client sessions have a nonce")
	}

	secret, err := u.nonceSecret(r.Secret)
	if err != nil {
		return auth.Nonce{}, err
	}
	sum := sha256.Sum256(secret)
	nonce := auth.Nonce{
		Value:  base64.RawURLEncoding.EncodeToString(sum[:]),
		Secret: base64.RawURLEncoding.EncodeToString(secret),
	}

	if err := u.repo.Session(session).Set(ctx, nonceData, nonce.Value); err != nil {
		return auth.Nonce{}, fmt.Errorf("accounts: nonce for %s: %w", session, err)
	}
	return nonce, nil
}

// nonceSecret decodes the secret that a client has sent, or makes one if that is empty.
func (u *loginsUD) nonceSecret(sent string) ([]byte, error) {
	if sent == "" {
		return u.accounts.hasher.bytes(nonceSecretBytes)
	}

	secret, err := base64.RawURLEncoding.DecodeString(sent)
	if err != nil || len(secret) != nonceSecretBytes {
		return nil, refused(wire.CodeValue, "the secret must be empty, or that of an earlier nonce")
	}
	return secret, nil
}

// sessionNonce returns the nonce of a session, or "".
func (s *service) sessionNonce(ctx context.Context, session do.Channel) (string, error) {
	if s.logins == nil {
		return "", nil
	}

	ctx, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()

	data, err := s.logins.repo.Session(session).Data(ctx)
	if err != nil {
		return "", fmt.Errorf("accounts: nonce of %s: %w", session, err)
	}
	return data[nonceData], nil
}

// urlSecrets matches a URL. Its groups leave out the user and the query, where providers take their keys.
var urlSecrets = regexp.MustCompile(`(https?://)(?:[^\s"/?]*@)?([^\s"?]*)(?:\?[^\s"]*)?`)

// minSecret is the length below which a text is no secret, and could be part of any word.
const minSecret = 12

// redactedError is an error with another text.
type redactedError struct {
	text  string
	cause error
}

func (e *redactedError) Error() string { return e.text }
func (e *redactedError) Unwrap() error { return e.cause }

// redact prepares an error of the game's code for logs and traces. The errors of net/http quote the whole URL.
func redact(err error, secret string) error {
	if err == nil {
		return nil
	}

	// URLs come first: the secret is a player's text, and its removal could disguise one.
	text := urlSecrets.ReplaceAllString(err.Error(), "$1$2")
	if len(secret) >= minSecret {
		text = strings.ReplaceAll(text, secret, "(secret)")
	}
	return &redactedError{text: text, cause: err}
}
