package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

func TestDevRunsSteps(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	p := newProject(t, "world")
	p.develop("otpd dev --bots 1")
	p.dev.until(func() bool {
		plan := p.sh("otpd migrate plan --replace --data otpd-data deployed.dc").succeeds()
		return strings.Contains(plan.out.String(), "Avatar: 1 row")
	}, "the bot's avatar")

	p.editUntil("was not converted", "main.go", `"github.com/otpd/otpd/server"`, `"github.com/otpd/otpd/migrate"; "github.com/otpd/otpd/server"`,
		"return &AvatarAI{game: g} }),", `return &AvatarAI{game: g} }),
		migrate.Register(r, migrate.Step{Number: 1, Class: "Avatar", Run: func(row *migrate.Row) error { return row.Set("Scroe", 7777) }}),`)
	require.Contains(t, p.dev.out.String(), "step 1 has set Scroe")
	p.editUntil("Play at", "main.go", "Scroe", "Score")
	require.Contains(t, p.dev.out.String(), "-> 7777")
	p.editUntil(isLive, "main.go", "7777", "8888")
	require.NotContains(t, p.dev.out.String(), "8888", "the step has run")
	p.interrupt()
}
