package oidc_test

import (
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/uberdog/auth/accounts"
)

func TestDiscoveryMayNameAnotherIssuer(t *testing.T) {
	const moved = "https://moved.test"
	p := newProvider(t, false)
	p.server.SetIssuer(moved)

	require.NoError(t, p.check(p.token(nil), "n"))
	require.ErrorIs(t, p.check(p.token(claims{"iss": moved}), "n"), accounts.ErrTicket)
}

func TestNewKeyJustAfterAFetchIsNoRefusal(t *testing.T) {
	p := newProvider(t, false)
	require.NoError(t, p.check(p.token(nil), "n"))

	p.rotate()
	p.server.PublicKeys[0].KeyID = "new"
	signedBy := func(id string) string {
		return oidctest.SignIDToken(p.key, id, "EdDSA",
			`{"iss": "`+issuer+`", "sub": "ann", "aud": "web", "nonce": "n", "exp": 3000000000}`)
	}

	before := p.requests
	err := p.check(signedBy("new"), "n")
	require.Error(t, err)
	require.NotErrorIs(t, err, accounts.ErrTicket)
	require.Equal(t, before, p.requests)

	p.now = p.now.Add(5 * time.Second)
	require.NoError(t, p.check(signedBy("new"), "n"))

	p.now = p.now.Add(5 * time.Second)
	p.key = newProvider(t, false).key
	require.ErrorIs(t, p.check(signedBy("forged"), "n"), accounts.ErrTicket)
}
