package oidc_test

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/auth/oidc"
)

const issuer = "https://provider.test"

type claims map[string]any

// provider is a transport that answers by itself. The test of examples/logins has a real provider.
type provider struct {
	t        *testing.T
	server   oidctest.Server
	key      ed25519.PrivateKey
	now      time.Time
	down     bool
	requests int
	game     accounts.Authenticator
}

func newProvider(t *testing.T, noNonce bool) *provider {
	p := &provider{t: t, now: time.Unix(2e9, 0)}
	p.server.SetIssuer(issuer)
	p.rotate()

	var err error
	p.game, err = oidc.New(oidc.Config{
		Name: "test", Issuer: issuer, Audiences: []string{"web", "phone"}, NoNonce: noNonce,
		Transport: p, Now: func() time.Time { return p.now },
	})
	require.NoError(t, err)
	return p
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	p.requests++
	answer := httptest.NewRecorder()
	if p.down {
		answer.WriteHeader(http.StatusBadGateway)
	} else {
		p.server.ServeHTTP(answer, r)
	}
	return answer.Result(), nil
}

func (p *provider) rotate() {
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(p.t, err)
	p.key = private
	p.server.PublicKeys = []oidctest.PublicKey{{PublicKey: public, KeyID: "key", Algorithm: "EdDSA"}}
}

func (p *provider) token(changed claims) string {
	all := claims{"iss": issuer, "sub": "ann", "aud": "web", "nonce": "n", "exp": p.now.Add(24 * time.Hour).Unix()}
	maps.Copy(all, changed)
	text, err := json.Marshal(all)
	require.NoError(p.t, err)
	return oidctest.SignIDToken(p.key, "key", "EdDSA", string(text))
}

func (p *provider) check(token, nonce string) error {
	who, err := p.game.Authenticate(accounts.WithNonce(p.t.Context(), nonce), auth.Ticket{Issuer: "x", Text: token})
	if err == nil {
		require.Equal(p.t, accounts.Subject{Issuer: "test", Name: "ann"}, who)
	}
	return err
}

func TestClaims(t *testing.T) {
	p := newProvider(t, false)
	for _, good := range []claims{nil, {"aud": "phone"}, {"azp": "phone"}, {"aud": []string{"web", "phone"}}} {
		require.NoError(t, p.check(p.token(good), "n"), good)
	}

	for _, bad := range []claims{
		{"aud": "other"},
		{"aud": []string{"web", "other"}},
		{"aud": []string{}},
		{"azp": "other"},
		{"iss": issuer + "/other"},
		{"sub": ""},
		{"exp": p.now.Unix() - 1},
		{"nonce": "m"},
		{"nonce": nil},
	} {
		require.ErrorIs(t, p.check(p.token(bad), "n"), accounts.ErrTicket, bad)
	}
	require.ErrorIs(t, p.check(p.token(claims{"nonce": nil}), ""), accounts.ErrTicket)

	header := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))
	for _, text := range []string{"", "a.b.c", header + "." + strings.Split(p.token(nil), ".")[1] + "."} {
		require.ErrorIs(t, p.check(text, "n"), accounts.ErrTicket, text)
	}

	p = newProvider(t, true)
	require.NoError(t, p.check(p.token(claims{"nonce": nil}), ""))
}

func TestKeys(t *testing.T) {
	p := newProvider(t, false)
	first := p.token(nil)

	p.down = true
	err := p.check(first, "n")
	require.ErrorContains(t, err, "502")
	require.NotErrorIs(t, err, accounts.ErrTicket, "an outage is no refusal")

	p.down = false
	p.now = p.now.Add(time.Minute)
	require.NoError(t, p.check(first, "n"))

	before, foreign := p.requests, newProvider(t, false).token(nil)
	for range 10 {
		require.ErrorIs(t, p.check(foreign, "n"), accounts.ErrTicket)
	}
	require.Equal(t, before, p.requests, "wrong tokens do not reach the provider")

	p.rotate()
	p.now = p.now.Add(time.Minute)
	second := p.token(nil)
	require.NoError(t, p.check(second, "n"), "a new key is fetched")

	p.down = true
	p.now = p.now.Add(2 * time.Hour)
	require.NoError(t, p.check(second, "n"), "known keys outlast an outage")

	p.down = false
	p.rotate()
	p.now = p.now.Add(time.Minute)
	require.ErrorIs(t, p.check(second, "n"), accounts.ErrTicket, "a withdrawn key stops working")
}

func TestWrongConfigurations(t *testing.T) {
	for _, cfg := range []oidc.Config{
		{Issuer: issuer, Audiences: []string{"web"}},
		{Name: "test", Issuer: issuer},
		{Name: "test", Issuer: issuer, Audiences: []string{""}},
		{Name: "test", Issuer: "http://provider.test", Audiences: []string{"web"}},
	} {
		cfg.Transport = newProvider(t, false)
		_, err := oidc.New(cfg)
		require.ErrorIs(t, err, accounts.ErrConfig)
	}
}
