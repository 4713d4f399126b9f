package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/browser"
)

var (
	tutorialStep  = regexp.MustCompile(`(?m)^## `)
	tutorialBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```")
	diffHeader    = regexp.MustCompile(`(?m)^--- `)
)

// follow does what one step of the tutorial says: it runs commands, applies diffs, and compares quoted Go with the game.
func (p *project) follow(step string) {
	for _, block := range tutorialBlock.FindAllStringSubmatch(step, -1) {
		switch kind, text := block[1], block[2]; kind {
		case "go":
			require.Contains(p.t, p.read("game.go"), text)
		case "diff":
			p.applyDiff(text)
		case "sh":
			for line := range strings.Lines(text) {
				p.command(strings.TrimSpace(line))
			}
		default:
			require.Fail(p.t, "a block that the test does not check", kind)
		}
	}
}

// applyDiff applies hunks for one file, and waits until the result is live.
func (p *project) applyDiff(diff string) {
	var file string
	var pairs []string
	for _, hunk := range diffHeader.Split(diff, -1)[1:] {
		var before, after string
		file, hunk, _ = strings.Cut(hunk, "\n")
		for line := range strings.Lines(hunk) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}
		pairs = append(pairs, before, after)
	}
	if file == "game.go" {
		p.editUntil(isLive, file, pairs...)
	} else {
		p.edit(file, pairs...)
	}
}

// command runs a line of the tutorial.
func (p *project) command(line string) {
	switch word, rest, _ := strings.Cut(line, " "); {
	case strings.HasPrefix(line, "go install"):
		p.inClone().sh(line).succeeds()
	case word == "cd":
		p.dir = filepath.Join(p.dir, rest)
		if p.clone != "" {
			p.findsOtpdCompiled()
		}
	case strings.HasPrefix(line, "otpd dev"):
		if p.dev != nil {
			p.interrupt()
		}
		p.develop(line)
	default:
		// To build for another system, or without cgo, would compile every dependency once more.
		native := fmt.Sprintf("GOOS=%s GOARCH=%s", runtime.GOOS, runtime.GOARCH)
		p.sh(strings.Replace(line, "GOOS=linux GOARCH=amd64 CGO_ENABLED=0", native, 1)).succeeds()
	}
}

// serveInProduction replaces otpd dev by the built program, outside of dev mode but without a domain.
func (p *project) serveInProduction() {
	p.interrupt()
	require.NoError(p.t, os.RemoveAll(filepath.Join(p.dir, "otpd-data")))

	p.dev = p.sh("./mygame --listen 127.0.0.1:0 --bus= --admin= --migrate auto " +
		"--proxies 192.0.2.1 --plain-from 127.0.0.1")
	p.url = "http://" + p.dev.file(p.dir, "otpd-data", "client.addr")
}

func TestTutorial(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/games/tutorial.md")
	require.NoError(t, err)
	steps := tutorialStep.Split(string(text), -1)
	require.Len(t, steps, 8)
	p, b := newcomer(t), browser.Start(t)
	open := func(query string) *browser.Page { return openWorld(b, p.url+query) }

	p.follow(steps[1])
	second, first := open("?player=2"), open("") // only the tab in front draws frames, and so sends inputs
	require.Equal(t, 1, collectCoin(first))
	second.Until(peerAvatar + ".Score > 0")
	first.Eval("window.me = "+ownAvatar+", 0", nil)

	p.follow(steps[2])
	p.follow(steps[3])
	require.Equal(t, 10, collectCoin(first))
	p.edit("game.go", "a.Score +=", "a.Scroe +=")
	p.dev.says("Scroe")
	first.Until("!" + overlay + ".hidden && /game.go:\\d+.*Scroe/.test(" + overlay + ".textContent)")
	require.Equal(t, 10, collectCoin(first))
	require.NotContains(t, p.dev.out.String(), "node joined")
	first.Until("me.here") // the same page, session and avatar
	p.edit("game.go", "a.Scroe +=", "a.Score +=")

	p.follow(steps[4])
	p.dev.until(func() bool { return strings.Contains(p.read("gen/game.ts"), "Bubble") }, "new types")
	first.Until("!window.me && " + ownAvatar + ".Say && onkeypress && " + overlay + ".hidden")
	first.Eval("window.prompt = () => 'hello', onkeypress({ key: 't' })", nil)
	second.Until(peerAvatar + ".Bubble === 'hello'")
	signUp(first, "Flippy")
	second.Until(peerAvatar + ".Name === 'flippy'")
	second.Until(ownAvatar + " && onkeypress")
	openAccount(second)
	signIn(second, "Flippy", password)
	second.Until(ownAvatar + ".Name === 'flippy' && " + ownAvatar + ".Score >= 20")
	first.Eval("location.href = 'about:blank'", nil)
	second.Eval("location.href = 'about:blank'", nil)

	p.follow(steps[5])
	far := open("")
	far.Until("world.roundTrip >= 100 && world.all('Avatar').filter(a => a.Body.Input > 0).length >= 10")
	far.Eval("location.href = 'about:blank'", nil)

	p.follow(steps[6])
	p.serveInProduction()
	require.Equal(t, 10, collectCoin(open("")))
	require.NotContains(t, p.dev.out.String(), "dev mode")
	require.NotContains(t, p.dev.get(p.url), "otpd-dev")
	p.interrupt()

	p.inClone().followReadme(b, steps[1])
	if tier.All() {
		p.outlivesClone()
	}
}
