package main

import (
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDevKeepsSessionsAtABreakpoint(t *testing.T) {
	t.Parallel()
	p := newProject(t, "world")
	p.edit("main.go", "ai.Config{", "ai.Config{Grace: time.Nanosecond, ") // so that any pause is too long
	p.develop("otpd dev --debug")
	game, err := strconv.Atoi(regexp.MustCompile(`dlv attach (\d+)`).FindStringSubmatch(p.dev.out.String())[1])
	require.NoError(t, err)

	p.addFile("player.otpd", "call Auth.Guest {}\nown Avatar as me\nrepeat\ntry call me.Place {}\nsleep 200ms\nend\n")
	player := p.sh("otpd repl --file player.otpd")
	answers := func() int { return strings.Count(player.out.String()+player.errs.String(), "a lantern costs") }
	player.until(func() bool { return answers() > 0 }, "an answer")

	deaths := func() int { return strings.Count(p.dev.errs.String(), "node declared dead") }
	before := deaths()
	require.NoError(t, syscall.Kill(game, syscall.SIGSTOP))
	p.dev.until(func() bool { return deaths() > before }, "that the game is silent")

	before = answers()
	require.NoError(t, syscall.Kill(game, syscall.SIGCONT))
	player.until(func() bool { return answers() > before+3 }, "more answers for the same avatar")
	player.kill()
	p.interrupt()
}
