package server_test

import (
	"net/http"
	"regexp"
	"strings"
)

// The recipes of docs/games/web.md. A test of cmd/otpd copies this file into a game.

func withFallback(files http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/lobby" || strings.HasPrefix(r.URL.Path, "/house/") {
			r = r.Clone(r.Context())
			r.URL.Path = "/index.html"
		}
		files.ServeHTTP(w, r)
	})
}

func withCaching(files http.Handler) http.Handler {
	hashed := regexp.MustCompile(`^(/assets)?/(index|libraries)-[\w-]{8}\.(js|css)$`)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if hashed.MatchString(r.URL.Path) {
			w.Header().Set("Cache-Control", "public, max-age=31536000, immutable")
		}
		files.ServeHTTP(w, r)
	})
}

func withIsolation(files http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
		w.Header().Set("Cross-Origin-Embedder-Policy", "require-corp")
		files.ServeHTTP(w, r)
	})
}
