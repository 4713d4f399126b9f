package main

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/clients/typescript"
	"github.com/otpd/otpd/internal/test/browser"
)

// A browser narrows the server's time down with each ping, and starts again when a clock jumps.
func TestBrowserKnowsTheTime(t *testing.T) {
	pages := httptest.NewServer(http.HandlerFunc(serveClient))
	defer pages.Close()
	page := browser.Start(t).Open(pages.URL)
	page.Until("location.port")
	var got struct{ Clock, Jumped float64 }
	page.Eval(`(async () => {
		const { Clock } = await import('/otpd.js')
		const clock = new Clock()
		clock.sample(0, 5010, 5010, 40) // a long way: 4970 to 5010
		clock.sample(100, 5095, 5095, 102) // 4993 to 4995
		const now = clock.time(200)
		clock.sample(300, 9300, 9300, 302)
		return { clock: now, jumped: clock.time(302) }
	})()`, &got)
	require.InDelta(t, 200+4994, got.Clock, 0.1)
	require.InDelta(t, 302+8999, got.Jumped, 0.1)
}

// serveClient serves the client library and an empty page.
func serveClient(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/otpd.js" {
		w.Header().Set("Content-Type", "text/javascript")
		_, _ = w.Write(typescript.Client)
	}
}
