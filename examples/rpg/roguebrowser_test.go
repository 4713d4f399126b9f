package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/daemon"
	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

func TestARogueInABrowser(t *testing.T) {
	b, g, data := browser.Start(t), &game{}, t.TempDir()
	s, err := server.Start(t.Context(), g.program(),
		"--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+data, "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })

	join := func(player, name string) tab {
		p := tab{b.Open("http://" + s.Addr() + "/?player=" + player)}
		p.Until(`window.game`)
		p.submit("#create", "hero", name)
		p.Until(`game.me`)
		return p
	}
	anna, bert := join("1", "Anna"), join("2", "Bert")
	bert.click("#people", "Invite")
	anna.click("#questions", "Accept")
	bert.shows("#frames", "Anna")

	anna.click("#actions", "Sneak")
	bert.Until(`game.here('Hero').some(h => h.Sneaking)`)
	bert.click("#actions", "Leave party")
	bert.Until(`game.here('Hero').length === 1`)

	var rogue, seeker do.ID
	require.NoError(t, g.repo.DoWait(t.Context(), func(context.Context) error {
		for _, h := range ai.FindAll[HeroAI](g.repo) {
			if h.Sneaking {
				rogue = h.ID()
			} else {
				seeker = h.Owner().ID
			}
		}
		return nil
	}))

	key, err := os.ReadFile(filepath.Join(data, daemon.AdminKeyFile))
	require.NoError(t, err)
	console := b.Open(daemon.ConsoleLink(s.AdminAddr(), strings.TrimSpace(string(key))))
	console.Shows("nav", "developer")
	console.Eval(fmt.Sprintf(`location.hash = '#/players?object=%s&why=%s'`, rogue, seeker), nil)
	console.Shows("aside [data-cause=hidden]", "its field Sneaking is true")

	anna.click("#actions", "Show yourself")
	bert.Until(`game.here('Hero').length === 2`)
	require.Empty(t, append(anna.Said(), bert.Said()...))
}
