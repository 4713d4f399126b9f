package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

func TestSignInBelowAPathWhereTheCodeFlowNeedsASecret(t *testing.T) {
	b := browser.Start(t)
	t.Setenv("OPENID_LIKE_GOOGLE", "1")
	issuer, register := startProvider(t)
	s, err := server.Start(t.Context(), program(provider{issuer, "game"}),
		"--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+t.TempDir(), "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })

	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.Addr()})
	proxy := httptest.NewServer(http.StripPrefix("/game", forward))
	t.Cleanup(proxy.Close)
	address := proxy.URL + "/game/"
	register(address)

	p := b.Open(address)
	p.Click("#actions", "Sign in")
	p.Fill("input[name=login]", "ann")
	p.Click("form", "Continue")
	p.Shows("#status", "Signed in as ann.")

	var shown string
	p.Eval(`location.href`, &shown)
	require.Equal(t, address, shown, "the token is gone from the address")
	require.Empty(t, p.Said())
}
