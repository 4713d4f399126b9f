package server_test

import (
	"net/http"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/server"
)

func TestRecipesThatWrapThePage(t *testing.T) {
	game := webGame("GET /house/list")
	game.Page = fstest.MapFS{"index.html": {Data: []byte("the page")}, "assets/index-B3x_9aQz.js": {}}
	game.WrapPage = func(files http.Handler) http.Handler {
		return withIsolation(withCaching(withFallback(files)))
	}

	for _, flags := range [][]string{nil, {"--proxies=127.0.0.1"}} {
		s := startSite(t, game, flags...)
		s.comesTo("GET /house/list", "200 route")
		s.answers(map[string]string{
			"GET /": "200 the page", "GET /lobby": "200 the page", "GET /house/ann": "200 the page",
			"GET /missing.png": "404", "POST /lobby": "404",
		})

		for path, caching := range map[string]string{
			"/lobby":                    "no-cache",
			"/assets/index-B3x_9aQz.js": "public, max-age=31536000, immutable",
			"/assets/index-00000000.js": "no-store",
		} {
			_, header := s.ask("GET "+path, "")
			require.Equal(t, caching, header.Get("Cache-Control"))
			require.Equal(t, "require-corp", header.Get("Cross-Origin-Embedder-Policy"))
		}
	}
}

func TestWrapPageGetsOnlyThePagesRequests(t *testing.T) {
	game := webGame("GET /main.js", "POST /pay")
	game.WrapPage = func(http.Handler) http.Handler { return http.RedirectHandler("/", http.StatusFound) }

	s := startSite(t, game, "--proxies=127.0.0.1")
	s.comesTo("GET /main.js", "200 route")
	s.answers(map[string]string{
		"GET /any": "302", "GET /otpd.js": "200", "GET /prefix/client.json": "200", "GET /.otpd-dev/state": "404",
		"GET /prefix/main.js": "404", "POST /hook": "404", "GET /pay": "405",
	})
}

func TestMistakesWithWrapPage(t *testing.T) {
	game := webGame()
	game.WrapPage = func(http.Handler) http.Handler { return nil }
	_, err := server.Start(t.Context(), game, freePorts(t.TempDir())...)
	require.ErrorContains(t, err, "WrapPage has returned nil")

	game.Page = nil
	_, err = server.Start(t.Context(), game, freePorts(t.TempDir())...)
	require.ErrorContains(t, err, "WrapPage needs a Page")
}
