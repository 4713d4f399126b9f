package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// This file is not part of a new game.

// The template's folder has no node_modules, so the test of the page's step is skipped here.
// TestTemplatePhaserComparesItsStep in cmd/otpd requires it to pass in a new game.
func TestMain(m *testing.M) {
	_ = os.Unsetenv("OTPD_TEST_TOOLS") // it fails only for an invalid name
	m.Run()
}

func TestDeployedSchemaIsTheTemplates(t *testing.T) {
	classes := do.NewRegistry()
	require.NoError(t, new(game).classes(classes))
	text, err := os.ReadFile("deployed.dc")
	require.NoError(t, err)
	require.Equal(t, string(classes.Schema().Text()), string(text), "run: go run . --print-schema > deployed.dc")
}

func TestSlimeHuntsThoseThatItCanReachInItsTerritory(t *testing.T) {
	w := newWorld(t, `<map orientation="orthogonal" width="20" height="3" tilewidth="1" tileheight="1">
		<objectgroup><object name="start" x="1" y="1"/> <object name="slime" x="12" y="1"/></objectgroup>
	</map>`)
	nearClient, near := join(t, w, "near")
	walkRight(t, w, nearClient, near, 11) // leaves the start to the next player
	farClient, far := join(t, w, "far")
	slime := client.FindAll[Slime](farClient)[0]
	home := slime.Pos

	w.Advance(4 * hopTime)
	require.Equal(t, home, slime.Pos)

	// The nearer player stands in a fence.
	walkRight(t, w, nearClient, near, 23)
	_, err := otpdtest.Call(nearClient, &near.Build, near.Body.pos().Tile())
	require.NoError(t, err)
	walkRight(t, w, farClient, far, 26)

	w.Advance(10 * hopTime)
	require.EqualValues(t, fullHealth, near.Health)
	require.Less(t, far.Health, int32(fullHealth))
}
