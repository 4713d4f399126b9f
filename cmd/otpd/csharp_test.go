package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

func csharpPage(t *testing.T) string {
	page, err := os.ReadFile("../../docs/games/csharp.md")
	require.NoError(t, err)
	return string(page)
}

func TestCSharpPageShowsItsExample(t *testing.T) {
	example, err := os.ReadFile("../../clients/csharp/example/Player.cs")
	require.NoError(t, err)
	require.Contains(t, csharpPage(t), string(example))
}

// The page's commands pack the library, and build a client from that package. Two of them then see each other walk.
func TestCSharpPage(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	find := exec.Command("bash", "../../scripts/csharp.sh", "dotnet")
	find.Stderr = os.Stderr
	out, err := find.Output()
	require.NoError(t, err)
	dotnet := strings.TrimSpace(string(out))
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(csharpPage(t), -1)
	require.Len(t, blocks, 3)

	p := newProject(t, "world")
	p.develop("otpd dev")
	checkout := t.TempDir() // packing writes bin and obj
	require.NoError(t, os.CopyFS(filepath.Join(checkout, "clients/csharp"), os.DirFS("../../clients/csharp")))
	config := `<configuration><packageSources><clear/></packageSources></configuration>`
	for _, dir := range []string{checkout, p.dir} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "nuget.config"), []byte(config), 0o666))
	}
	build := exec.CommandContext(t.Context(), "bash", "-ec", blocks[1][1])
	build.Dir = p.dir
	build.Env = append(os.Environ(), "OTPD="+checkout, "NUGET_PACKAGES="+t.TempDir(),
		"PATH="+strings.Join([]string{filepath.Dir(dotnet), filepath.Dir(otpd(t)), os.Getenv("PATH")}, string(filepath.ListSeparator)),
		"DOTNET_CLI_TELEMETRY_OPTOUT=1", "DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE=true", "DOTNET_GENERATE_ASPNET_CERTIFICATE=false",
		"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1", "MSBUILDDISABLENODEREUSE=1", "UseSharedCompilation=false", "TreatWarningsAsErrors=true")
	out, err = build.CombinedOutput()
	require.NoError(t, err, "%s", out)

	dll := filepath.Join(p.dir, strings.Fields(blocks[2][1])[1])
	env := []string{"DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1"}
	walks := regexp.MustCompile(`I see guest#\w+ at x=[1-9]`)
	for _, player := range []*process{start(t, env, dotnet, dll, p.url), start(t, env, dotnet, dll, p.url)} {
		player.until(func() bool { return walks.MatchString(player.out.String()) }, "%v", walks)
	}
	p.interrupt()
}
