package main

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

// A link can name any server. The example pages connect to it, but run none of its code, and the street keeps no password.
func TestExamplePagesTrustNoLink(t *testing.T) {
	tier.Integration(t)
	s := newStreet(t, "--bots=0")
	site := daemon.Pages(nil, nil) // for /otpd.js
	site.Handle("GET /", http.FileServer(http.Dir("../../examples/chat")))
	chat := httptest.NewServer(site)
	defer chat.Close()
	b := browser.Start(t)

	street := b.Open(s.url)
	street.Until("window.me")
	name := text(street, "me.Name")
	require.Equal(t, "Name,Secret", text(street, "Object.values(localStorage).flatMap(v => Object.keys(JSON.parse(v))).join()"))
	street.Eval("world.close()", nil)
	street.Eval("sessionStorage.clear(), old = true, void location.reload()", nil)
	street.Until("window.me && !window.old")
	require.Equal(t, name, text(street, "me.Name"), "the token logs in to the same account")

	for _, page := range []string{s.url, chat.URL} {
		asked := make(chan string, 1)
		other := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			select {
			case asked <- r.URL.Path:
			case <-r.Context().Done():
			}
			<-r.Context().Done() // an answer would make the page fail, and with it the test
		}))
		t.Cleanup(func() {
			other.CloseClientConnections()
			_ = other.Config.Close()
		})
		b.Open(page + "?server=" + other.URL)
		require.Regexp(t, `\.json$`, <-asked, page)
	}
}
