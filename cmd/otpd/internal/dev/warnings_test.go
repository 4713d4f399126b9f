package dev

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// watchedPage returns a page whose game runs, and what it prints.
func watchedPage() (*page, *strings.Builder) {
	p, out := newPage(), new(strings.Builder)
	p.out = out
	p.setLive(true)
	return p, out
}

func TestWarningsNameExactlyWhatGoDoesNotEmbed(t *testing.T) {
	t.Chdir(t.TempDir())
	files := []string{
		"page/index.html", "page/Knight's Pack/a.png", "page/a – b/a.png", "page/Höhle (1)/a.png", "page/_app/a.js",
		"page/.well-known/a", "page/art/_a.png", "page/art/b.png", "page/art/tool/go.mod",
	}
	writeFiles(t, files...)
	require.NoError(t, os.Symlink("tool", "page/art/linked"))
	require.NoError(t, os.WriteFile("go.mod", []byte("module game\ngo 1.26\n"), 0o666))
	files = append(files, "page/art/linked")

	for _, patterns := range []string{"all:page", "page", "page/*.html page/art/*.png", "page all:page/art", "go.mod"} {
		source := "package game\nimport \"embed\"\n//go:embed " + patterns + "\nvar files embed.FS\n"
		require.NoError(t, os.WriteFile("game.go", []byte(source), 0o666))
		listed, err := command(t.Context(), "go", "list", "-find", "-f", `{{join .EmbedFiles "\n"}}`).CombinedOutput()
		require.NoError(t, err, "%s", listed)

		p, out := watchedPage()
		p.checkEmbedding(embedPatterns(t.Context()), pageSource{folder: pageDir})
		for _, file := range files {
			named := false
			for above := file; above != "."; above = path.Dir(above) {
				named = named || strings.Contains(out.String(), strconv.Quote(above))
			}
			embedded := slices.Contains(strings.Split(string(listed), "\n"), file)
			assert.NotEqual(t, embedded, named, "%s with %s:\n%s", file, patterns, out)
		}
	}
}

func TestWarningsAboutVitesPublicFolder(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, "vite.config.ts", "web/index.html", "web/public/Ann's/a", "web/public/a.pck", "web/public/a.pck.br")
	require.NoError(t, os.Chtimes("web/public/a.pck.br", time.Time{}, time.Now().Add(-time.Hour)))

	p, out := watchedPage()
	for range 2 {
		p.checkEmbedding(nil, pageSource{folder: pageDir})
	}
	require.Regexp(t, `^.*lack "web/public/Ann's".*\n.*a.pck.br" is older.*\n$`, out.String())
}

func TestWarningAboutLetterCase(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, "page/Art/Hero.png")

	p, out := watchedPage()
	for _, target := range []string{"/", "/Art/", "/Art/Hero.png", "/Art/none.png", "/art/hero.png"} {
		p.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, target, nil))
	}
	require.Regexp(t, `^.*"art/hero.png", but the file is "Art/Hero.png".*\n$`, out.String())
}

func TestTunnelGetsAdviceAtItsFirstRequest(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFiles(t, "vite.config.ts", "page/index.html")

	for _, c := range []struct {
		origins string
		lan     bool
		status  int
		advice  string
	}{
		{"", false, http.StatusOK, `add https://fun.example.com to origins.*\n.*otpd dev --lan`},
		{"", true, http.StatusForbidden, `^.*to origins.*\n$`},
		{"*", true, http.StatusForbidden, `^.*to origins.*\n$`},
		{"https://fun.example.com", true, http.StatusOK, `^$`},
		{"other.example, *.example.com:443", true, http.StatusOK, `^$`},
	} {
		p, out := watchedPage()
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "http://fun.example.com/", nil)
		r.Header.Set("X-Forwarded-For", "192.0.2.7")
		entrance{page: p, origins: c.origins, lan: c.lan}.ServeHTTP(w, r)

		assert.Equal(t, c.status, w.Code, c)
		assert.Regexp(t, c.advice, out.String(), c)
	}
}
