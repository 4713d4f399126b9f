package main

import (
	"path"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// noticesAnotherStep checks that the game's own test compares a client's file with the server, and fails once only that
// file has changed. The second run must not come from the cache of go test.
func (p *project) noticesAnotherStep(env, subtest, file, old, changed string) {
	command := env + " go test -vet=off -v -run TheSameStep ."
	require.Contains(p.t, p.sh(command).succeeds().out.String(), "--- PASS: "+subtest)

	p.edit(file, old, changed)
	test := p.sh(command)
	require.NotZero(p.t, test.wait())
	require.Contains(p.t, test.out.String(), path.Base(subtest)+" and the server differ")
}

func TestTemplateViteComparesItsStep(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	p := newProject(t, "vite")

	p.sh("npm install --prefer-offline --no-audit --no-fund").succeeds()

	// The step may import the library and the page's other files.
	p.addFile("web/open.ts", "export const open = (): boolean => false")
	p.edit("web/rules.ts",
		"export type", "import { slide } from '@otpd/client/tiles'\nimport { open } from './open'\nexport type",
		"  return {", "  body = slide(open, body, { X: 0, Y: 0 }, 0.3)\n  return {")
	p.noticesAnotherStep("", "TestClientsPredictTheSameStep/web/rules.ts", "web/rules.ts", "edge = 20", "edge = 21")
}

func TestGodotTemplateComparesItsSteps(t *testing.T) {
	g, p := newGodotProject(t), newProject(t, "godot")
	home := t.TempDir()
	env := "GODOT='" + g.engine + "' XDG_DATA_HOME='" + home + "'"

	p.noticesAnotherStep(env, "TestGodotPredictsTheSameStep/godot/rules_test.gd",
		"godot/rules.gd", "HALF_WIDTH = 0.3", "HALF_WIDTH = 0.4")
}
