package scaffold

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/modfile"
)

func TestTemplatesAreComplete(t *testing.T) {
	require.Subset(t, Names(), []string{"world", "turns", "vite", "matches"})
	for _, name := range Names() {
		files, err := templateFiles(name)
		require.NoError(t, err)
		for _, file := range []string{"main.go", "game_test.go", "deployed.dc", "bots.otpd", "otpd.yaml", "Dockerfile", "README.md", "AGENTS.md", ".gitignore"} {
			require.Contains(t, files, file, name)
		}
		require.NotContains(t, files, manifestFile)
		require.NotContains(t, files, ownTestFile)
		require.Contains(t, List(), name)
	}
}

func TestBorrowedSourceNamesItsNewNeighbors(t *testing.T) {
	files, err := templateFiles("godot")
	require.NoError(t, err)
	require.Contains(t, files, "godot/maps/village.tmx")

	for name, text := range files {
		require.NotRegexp(t, `\bweb/|\bnpm\b`, name+" "+string(text))
		for _, named := range regexp.MustCompile(`godot/\w+\.(gd|tscn)`).FindAllString(string(text), -1) {
			require.True(t, files[named] != nil || named == "godot/game.gd", "%s names %s", name, named)
		}
	}
}

func TestEachPageHasTheOneAccountDialog(t *testing.T) {
	common, err := templateFiles(commonFolder)
	require.NoError(t, err)

	for name, folder := range map[string]string{
		"world": "page/", "turns": "page/", "matches": "page/", "social": "page/", "vite": "web/", "phaser": "web/",
	} {
		files, err := templateFiles(name)
		require.NoError(t, err)
		require.Contains(t, string(files[folder+"index.html"]), `href="session.css"`, name)

		dialog := strings.Replace(string(files[folder+"account.js"]), "@otpd/client", "./otpd.js", 1)
		require.Equal(t, string(common["page/account.js"]), dialog, name)
	}
}

func TestGamesNeedTheGoOfOtpd(t *testing.T) {
	from, err := findSource("")
	require.NoError(t, err)
	text, err := os.ReadFile(filepath.Join(from.dir, "go.mod"))
	require.NoError(t, err)
	require.Contains(t, string(text), "\ngo "+goVersion+"\n")
}

func TestCheckoutMayHaveASpaceInItsPath(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "my code")
	_, err := write(dir, map[string][]byte{"go.mod": []byte("module " + otpdModule), "go.sum": nil})
	require.NoError(t, err)
	from, err := findSource(dir)
	require.NoError(t, err)
	text, _, err := from.moduleFiles("fun")
	require.NoError(t, err)
	mod, err := modfile.Parse("go.mod", text, nil)
	require.NoError(t, err)
	require.Equal(t, dir, mod.Replace[0].New.Path)
}

// A program from a release's files knows its version, but no clone.
func TestAVersionIsUsedOnlyIfItCanBeFetched(t *testing.T) {
	proxy := t.TempDir()
	_, err := write(filepath.Join(proxy, otpdModule, "@v"), map[string][]byte{
		"v0.1.0.info": []byte(`{"Version":"v0.1.0"}`), "v0.1.0.mod": []byte("module " + otpdModule),
	})
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	t.Setenv("GOPROXY", "file://"+filepath.ToSlash(proxy))
	t.Setenv("GONOPROXY", "none")
	t.Setenv("GOSUMDB", "off")
	t.Setenv("GOMODCACHE", t.TempDir())

	from, err := fetchableSource("v0.1.0")
	require.NoError(t, err)
	require.Equal(t, source{version: "v0.1.0"}, from)

	for _, version := range []string{"v0.2.0", "v0.1.0+dirty", "(devel)", ""} {
		_, err := fetchableSource(version)
		require.ErrorContains(t, err, "--otpd", version)
	}
}

func TestRefusalsLeaveNothingBehind(t *testing.T) {
	from, err := findSource("")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	_, err = write(".", map[string][]byte{
		"full/notes.txt": []byte("mine"), "file": nil, "hollow/go.mod": []byte("module " + otpdModule), "hollow/go.sum": nil,
	})
	require.NoError(t, err)
	t.Setenv("GOPROXY", "off")
	refuses := func(ctx context.Context, cfg Config, why string) {
		t.Helper()
		_, err := New(ctx, cfg)
		require.ErrorContains(t, err, why)
		left, err := filepath.Glob("*")
		require.NoError(t, err)
		require.Equal(t, []string{"file", "full", "hollow"}, left)
	}
	for name, why := range map[string]string{
		"": "the name is empty", "my game": "cannot be the name of a Go module", "spiel/größe": "cannot be the name", "_x": "cannot be the name",
		"math": "reserved in Go", "all": "reserved in Go", "full": "not empty (it contains notes.txt)", "file": "not a directory",
		"page": "has a folder or file of that name", "example.com/ann/gen": "has a folder or file of that name",
	} {
		refuses(t.Context(), Config{Name: name, Template: "world", Checkout: from.dir}, why)
	}
	refuses(t.Context(), Config{Name: "fun", Template: "chess"}, "turns   chess for two players")
	refuses(t.Context(), Config{Name: "fun", Template: "world", Checkout: "full"}, "not a checkout")
	refuses(t.Context(), Config{Name: "a/b/fun", Template: "world", Checkout: "hollow"}, "nothing was created")
	t.Setenv("PATH", "")
	refuses(t.Context(), Config{Name: "fun", Template: "world"}, "install Go")
}

func TestAWorkspaceThatLacksTheGameIsNoticed(t *testing.T) {
	t.Setenv("GOWORK", "")
	t.Chdir(t.TempDir())
	_, err := write(".", map[string][]byte{
		"work/go.work": []byte("go 1.22\nuse ./listed"), "work/listed/go.mod": []byte("module a"), "work/games/fun/go.mod": []byte("module b"),
		"alone/go.mod": []byte("module c"),
	})
	require.NoError(t, err)
	require.Contains(t, ForeignWorkspace(t.Context(), "work/games/fun"), filepath.Join("work", "go.work"))
	require.Empty(t, ForeignWorkspace(t.Context(), "work/listed"))
	require.Empty(t, ForeignWorkspace(t.Context(), "alone"))
	t.Setenv("GOWORK", "off")
	require.Empty(t, ForeignWorkspace(t.Context(), "work/games/fun"))
}
