package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

func (p *project) addFile(file, text string) {
	p.t.Helper()
	path := filepath.Join(p.dir, file)
	require.NoError(p.t, os.MkdirAll(filepath.Dir(path), 0o777))
	require.NoError(p.t, os.WriteFile(path, []byte(text), 0o666))
}

// addPageRecipes gives the game the function wrap, with the recipes of the manual.
func (p *project) addPageRecipes() {
	recipes, err := os.ReadFile("../../server/pagerecipes_test.go")
	require.NoError(p.t, err)
	p.addFile("recipes.go", strings.Replace(string(recipes), "server_test", "main", 1)+
		"func wrap(files http.Handler) http.Handler { return withIsolation(withCaching(withFallback(files))) }")
}

// servesWrapped checks an answer that has passed through the recipes, and returns its body.
func (p *project) servesWrapped(path string, status int, caching string) string {
	p.t.Helper()
	answer, err := (&http.Client{Timeout: patience}).Get(p.url + path)
	require.NoError(p.t, err)
	defer answer.Body.Close()

	require.Equal(p.t, status, answer.StatusCode, path)
	require.Equal(p.t, []string{caching}, answer.Header["Cache-Control"], path)
	require.Equal(p.t, []string{"same-origin"}, answer.Header["Cross-Origin-Opener-Policy"], path)

	body, err := io.ReadAll(answer.Body)
	require.NoError(p.t, err)
	return string(body)
}

func TestDevRunsWrapPage(t *testing.T) {
	t.Parallel()
	p := newProject(t, "world")
	p.addPageRecipes()
	p.edit("main.go", "Page: page", "WrapPage: wrap, Page: page")
	p.develop("otpd dev")

	require.Regexp(t, `(?s)main\.js.*overlay\.js`, p.servesWrapped("/house/ann", http.StatusOK, "no-store"))
	p.servesWrapped("/index-B3x_9aQz.js", http.StatusNotFound, "no-store")

	large := strings.Repeat("more than a route can send ", 200_000)
	p.addFile("page/index-B3x_9aQz.js", large)
	got := p.servesWrapped("/index-B3x_9aQz.js", http.StatusOK, "public, max-age=31536000, immutable")
	require.Len(t, got, len(large))

	p.addFile("page/Knight's Pack/sword.txt", "")
	p.dev.says(`will lack "page/Knight's Pack"`)
	p.interrupt()
}

func TestDevDoesNotRelyOnVitesFallback(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := newProject(t, "vite")
	p.addPageRecipes()
	p.addFile("web/editor/index.html", "the editor")
	p.develop("otpd dev")
	p.dev.says("Vite is running")

	for _, path := range []string{"/", "/index.html", "/editor/", "/lobby"} {
		require.Contains(t, p.dev.get(p.url+path), "@vite/client")
	}
	p.dev.says(`"/lobby" names no file`)
	require.Equal(t, 1, strings.Count(p.dev.out.String(), "Warning:"))

	p.editUntil(isLive, "main.go", "Page: page", "WrapPage: wrap, Page: page")
	require.Contains(t, p.servesWrapped("/lobby", http.StatusOK, "no-store"), "@vite/client")
	require.Contains(t, p.servesWrapped("/editor/", http.StatusOK, "no-store"), "the editor")
	p.servesWrapped("/missing.png", http.StatusNotFound, "no-store")
	p.interrupt()
}
