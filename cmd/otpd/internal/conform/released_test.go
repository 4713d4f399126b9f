package conform

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// The client libraries that players already have pass the scenarios of their own release on today's daemon.
func TestReleasedClients(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	list, err := os.ReadFile(checkout + "internal/test/compat/released.txt")
	require.NoError(t, err)

	commits := strings.Fields(string(list))[2:] // the first two had no suite
	for i, commit := range commits {
		t.Run(commit[:8], func(t *testing.T) {
			if i < len(commits)-2 { // players keep a client for longer than operators keep a daemon
				tier.Long(t)
			}
			releasedClients(t, commit)
		})
	}
}

// expectOwnersValuesAtOnce corrects one expectation of a released scenario. Earlier daemons told an owner of a changed
// broadcast value only when the object came back into view. The client must now report the same change before that.
func expectOwnersValuesAtOnce(t *testing.T, scenario string) {
	const (
		late   = "expect chest Notes[iron]:2>3\nclient open square world/1\nexpect chest Items[apple]:3>4\n"
		atOnce = "expect chest Items[apple]:3>4 Notes[iron]:2>3\nclient open square world/1\n"
	)

	text, err := os.ReadFile(scenario)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(scenario, []byte(strings.Replace(string(text), late, atOnce, 1)), 0o600))
}

func releasedClients(t *testing.T, commit string) {
	tree := t.TempDir() + "/"
	output(t, "git", "-C", checkout, "archive", "--output", tree+"tree.tar", commit)
	output(t, "tar", "-C", tree, "-xf", tree+"tree.tar")
	expectOwnersValuesAtOnce(t, tree+"cmd/otpd/internal/conform/testdata/entries_return.txt")
	pattern := "^(schema|view|write|entries)_"
	if tier.All() {
		pattern = ""
	}
	scenarios, err := scenariosIn(os.DirFS(tree+"cmd/otpd/internal/conform"), pattern)
	require.NoError(t, err)
	passes := func(t *testing.T, udp bool, command ...string) {
		s := listen(t)
		launchDriver(t, s, command...)
		playEach(t, s, scenarios, udp)
	}
	t.Run("TypeScript", func(t *testing.T) {
		passes(t, false, "node", "--experimental-websocket", tree+"clients/typescript/dist/conform.js")
	})
	if !tier.All() {
		return
	}
	bin := t.TempDir()
	output(t, "go", "-C", tree, "build", "-buildvcs=false", "-o", bin+"/", "./cmd/otpd", "./cmd/otpd/internal/conform/godriver/run")
	otpd := filepath.Join(bin, "otpd")
	t.Run("Go", func(t *testing.T) { passes(t, true, filepath.Join(bin, "run")) })
	t.Run("CSharp", func(t *testing.T) {
		dir := t.TempDir()
		output(t, "bash", tree+"scripts/csharp.sh", "build", otpd, dir)
		passes(t, false, output(t, "bash", tree+"scripts/csharp.sh", "dotnet"), filepath.Join(dir, "bin/Otpd.Tests.dll"))
	})
	t.Run("Godot", func(t *testing.T) {
		dir := t.TempDir()
		output(t, otpd, "conform", "--write", dir)
		passes(t, false, godotDriver(t, tree, otpd, filepath.Join(dir, "game.dc"))...)
	})
}
