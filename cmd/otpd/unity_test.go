package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

func TestDevKeepsTheClassesOfUnityCurrent(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	const classes = "unity/Assets/Game.cs"

	p := newProject(t, "world")
	require.NoError(t, os.Remove(filepath.Join(p.dir, "jsconfig.json")))
	p.addFile("unity/ProjectSettings/ProjectVersion.txt", "")
	p.sh("otpd gen").succeeds()
	require.Equal(t, p.sh("otpd schema cs deployed.dc").succeeds().out.String(), p.read(classes))

	p.addFile(classes, "class Game {}")
	p.develop("otpd dev")
	p.dev.says("otpd schema cs --namespace Net otpd-data")
	p.sh("otpd schema cs --namespace Net otpd-data > unity/Assets/Net.cs").succeeds()

	p.edit("game.go", "\tScore ", "\tHat string `do:\"required,broadcast\"`\n\tScore ")
	p.dev.until(func() bool { return strings.Contains(p.read("unity/Assets/Net.cs"), " Hat ") }, "the new field")
	require.Contains(t, p.read("unity/Assets/Net.cs"), "\nnamespace Net\n")
	require.Equal(t, "class Game {}", p.read(classes))
	p.interrupt()
}
