// Package oidc checks the ID tokens of an OpenID Connect provider, as an Authenticator of package accounts.
//
// The client calls Logins.Nonce, gets an ID token with that nonce from the provider, and sends it as a ticket's text.
// The server only reads the provider's public keys, so it needs no client secret.
//
// The package is tested against npm's oidc-provider, and has not been tried with a hosted provider.
package oidc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	gooidc "github.com/coreos/go-oidc/v3/oidc"

	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/auth/internal/endpoint"
)

// Config describes a provider, and the game's registrations there.
type Config struct {
	// Name is the issuer of the subjects, such as "google". Accounts are found by it, so it must never change, and no
	// other provider may have it.
	Name string

	// Issuer is the provider's URL, exactly as its tokens have it in the claim iss.
	Issuer string

	// Audiences are the game's client ids, such as one for the web and one for each kind of phone. A token is refused
	// if its claims aud or azp name any other.
	Audiences []string

	// NoNonce accepts tokens without the session's nonce, for an SDK that cannot pass one on. Whoever sees such a
	// token can log in with it until it expires.
	NoNonce bool

	Transport http.RoundTripper // nil: http.DefaultTransport
	Now       func() time.Time  // nil: time.Now
}

// New returns an Authenticator. It first contacts the provider for the first ticket, so a game also starts while the
// provider is down. Its error wraps accounts.ErrConfig.
func New(cfg Config) (accounts.Authenticator, error) {
	if cfg.Name == "" || len(cfg.Audiences) == 0 || slices.Contains(cfg.Audiences, "") {
		return nil, fmt.Errorf("oidc: %w: Name and Audiences must not be empty", accounts.ErrConfig)
	}
	if err := endpoint.Check(cfg.Issuer); err != nil {
		return nil, fmt.Errorf("oidc: %w: Issuer %w", accounts.ErrConfig, err)
	}

	cfg.Audiences = slices.Clone(cfg.Audiences)
	if cfg.Transport == nil {
		cfg.Transport = http.DefaultTransport
	}
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &authenticator{cfg: cfg, provider: newProvider(cfg)}, nil
}

type authenticator struct {
	cfg      Config
	provider *provider
}

// algorithms are the signatures that need the provider's private key.
var algorithms = []string{
	gooidc.RS256, gooidc.RS384, gooidc.RS512, gooidc.PS256, gooidc.PS384, gooidc.PS512,
	gooidc.ES256, gooidc.ES384, gooidc.ES512, gooidc.EdDSA,
}

// Authenticate validates an ID token (OpenID Connect Core 1.0, 3.1.3.7).
func (a *authenticator) Authenticate(ctx context.Context, t auth.Ticket) (accounts.Subject, error) {
	check := &signatureCheck{provider: a.provider}
	verifier := gooidc.NewVerifier(a.cfg.Issuer, check, &gooidc.Config{
		SupportedSigningAlgs: algorithms,
		SkipClientIDCheck:    true, // it takes only one audience
		Now:                  a.cfg.Now,
	})

	token, err := verifier.Verify(ctx, t.Text)
	if check.outage != nil {
		return accounts.Subject{}, fmt.Errorf("oidc: %s: %.500v", a.cfg.Name, check.outage) // it may quote a whole page
	}
	if err == nil {
		err = a.checkClaims(token, accounts.NonceOf(ctx))
	}
	if err != nil {
		return accounts.Subject{}, fmt.Errorf("oidc: %s: %w: %.500v", a.cfg.Name, accounts.ErrTicket, err)
	}
	return accounts.Subject{Issuer: a.cfg.Name, Name: token.Subject}, nil
}

// checkClaims checks what go-oidc leaves to its caller.
func (a *authenticator) checkClaims(token *gooidc.IDToken, nonce string) error {
	if token.Subject == "" || len(token.Audience) == 0 {
		return errors.New("the claim sub or aud is missing")
	}

	var claims struct {
		Party string `json:"azp"`
	}
	if err := token.Claims(&claims); err != nil {
		return err
	}

	clients := slices.Clone(token.Audience)
	if claims.Party != "" {
		clients = append(clients, claims.Party)
	}
	for _, client := range clients {
		if !slices.Contains(a.cfg.Audiences, client) {
			return fmt.Errorf("the client id %q is not in Audiences", client)
		}
	}

	switch {
	case a.cfg.NoNonce:
	case nonce == "":
		return errors.New("the session has no nonce: set accounts.Config.Logins, and call Logins.Nonce first")
	case token.Nonce != nonce:
		return errors.New("the token does not have the session's nonce")
	}
	return nil
}

// Issuer tells package accounts which logins operators may link.
func (a *authenticator) Issuer() string { return a.cfg.Name }
