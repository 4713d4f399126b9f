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
	commit := strings.TrimSpace(string(list))

	tree := t.TempDir() + "/"
	output(t, "git", "-C", checkout, "archive", "--output", tree+"tree.tar", commit)
	output(t, "tar", "-C", tree, "-xf", tree+"tree.tar")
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
		passes(t, false, "node", tree+"clients/typescript/dist/conform.js")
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
