package main

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDevServesRoutes(t *testing.T) {
	t.Parallel()
	p := newProject(t, "world")
	p.edit("main.go", `"io/fs"`, `"io/fs"; "net/http"`, "g.repo = repo", `g.repo = repo
		repo.HandleHTTP("POST /first", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusAccepted)
		}))`)
	p.develop("otpd dev")

	comesTo := func(path string, status int) {
		t.Helper()
		require.Eventually(t, func() bool {
			response, err := http.Post(p.url+path, "text/plain", nil)
			if err != nil {
				return false
			}
			defer response.Body.Close()
			return response.StatusCode == status
		}, patience, 20*time.Millisecond)
	}
	comesTo("/first", http.StatusAccepted)

	p.editUntil(isLive, "main.go", "/first", "/second")
	comesTo("/second", http.StatusAccepted)
	comesTo("/first", http.StatusNotFound)
	p.interrupt()
}
