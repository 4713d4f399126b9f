package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

// One role serves the logins, and another one runs the world with the bot's avatar.
func TestDevRunsAllRoles(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := newProject(t, "world")
	p.edit("main.go", "func main() { server.Main(new(game).server()) }", `func main() {
		logins, meadow := new(game).server(), &game{name: "meadow"}
		logins.Restore = nil
		logins.OtherRoles = []server.Game{{
			Name: meadow.name, Classes: meadow.classes, Restore: meadow.restore,
			Start: func(repo *ai.Repository) error { meadow.repo = repo; return nil },
		}}
		server.Main(logins)
	}`,
		"struct{ repo *ai.Repository }", "struct{ name string; repo *ai.Repository }", "At: cellAt(0, 0)", "At: cellAt(0, 0), NoAI: true")
	p.edit("game.go", "OnGenerate() {", `OnGenerate() { println("first avatar in", a.game.name)`)
	p.develop("otpd dev --bots 1")
	p.dev.says("first avatar in meadow")

	p.editUntil("second avatar in meadow", "game.go", "first avatar", "second avatar")
	require.NotContains(t, p.dev.out.String(), "starts over")

	p.editUntil("Play at", "game.go", "\tScore ", "\tHat string `do:\"required,broadcast\"`\n\tScore ")
	p.dev.until(func() bool {
		_, after, _ := strings.Cut(p.dev.out.String(), "The world starts over")
		return strings.Contains(after, "second avatar in meadow")
	}, "the avatar in the new world")
	p.interrupt()
	require.NotContains(t, p.dev.out.String(), "avatar in \n", "the role of the logins has never run it")
	require.NotContains(t, p.dev.out.String(), "INF node ")
}
