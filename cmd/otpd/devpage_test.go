package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

func TestDevServesGamePage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := newProject(t, "turns")
	require.NoError(t, os.Rename(filepath.Join(p.dir, "page"), filepath.Join(p.dir, "web")))
	p.edit("main.go", "all:page", "all:web", `files, "page"`, `files, "web"`)
	p.edit("otpd.yaml", "per_address: 100", "per_address:")
	p.develop("otpd dev")
	require.Regexp(t, `per_address: otpd.yaml:\d+ has no value`, p.dev.out.String())
	get := func(path string) string {
		response, err := http.Get(p.url + path)
		require.NoError(t, err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		require.NoError(t, err)
		return string(body)
	}
	const state = "/.otpd-dev/state"
	reloadsFor := func(text string) {
		t.Helper()
		before := get(state)
		p.edit("web/index.html", "<title>", "<title>"+text)
		require.Eventually(t, func() bool { return get(state) != before && strings.Contains(get("/"), text) }, 3*patience, 20*time.Millisecond)
	}
	require.Contains(t, get("/"), "main.js")
	require.Contains(t, get("/"), "overlay.js")
	reloadsFor("embedded")

	p.editUntil(isLive, "main.go", "Page: page", `Page: os.DirFS("web")`, "page, _ :=", "_, _ =", `"io/fs"`, `"io/fs"; "os"`)
	reloadsFor("on disk")
	p.interrupt()
}
