package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

var screenshot = flag.String("screenshot", "", "write a picture of the game to this file")

// tab is a player in the browser, who uses what the page shows.
type tab struct{ *browser.Page }

func (p tab) click(within, label string) {
	p.Until(fmt.Sprintf(`[...document.querySelectorAll(%q)].some(b => b.textContent === %q && (b.click(), true))`, within+" button", label))
}

func (p tab) submit(form string, fields ...string) {
	filled := "" // in one go, because the answer to an earlier request resets the form
	for i := 0; i < len(fields); i += 2 {
		filled += fmt.Sprintf(`f.elements[%q].value = %q, `, fields[i], fields[i+1])
	}
	p.Eval(fmt.Sprintf(`(f => (%sf.requestSubmit()))(document.querySelector(%q))`, filled, form), nil)
}

func (p tab) shows(within, text string) {
	p.Until(fmt.Sprintf(`document.querySelector(%q).textContent.includes(%q)`, within, text))
}

func TestTwoPlayersInABrowser(t *testing.T) {
	b := browser.Start(t)
	g := &game{}
	s, err := server.Start(t.Context(), g.program(), "--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+t.TempDir(), "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	join := func(player, name string) tab {
		p := tab{b.Open("http://" + s.Addr() + "/?player=" + player)}
		p.Until(`window.game`)
		p.submit("#create", "hero", name)
		p.Until(`game.me`)
		return p
	}
	anna, bert := join("1", "Anna"), join("2", "Bert") // Bert's tab is in front, and has frames

	bert.click("#people", "Invite")
	anna.click("#questions", "Accept")
	bert.shows("#frames", "Anna")
	anna.click("#people", "Befriend")
	bert.click("#questions", "Accept")
	bert.shows("#people", "Annaonline")
	anna.click("#items", "Sell to Bert")
	bert.click("#questions", "Accept")
	bert.shows("#items", "10 goldpotion × 4")
	anna.submit("#post", "to", "bert", "gold", "7", "attached", "potion")
	bert.shows("#log", "a letter for Bert")
	bert.click("nav", "Mail")
	bert.click("#letters", "Take")
	bert.shows("#items", "17 goldpotion × 5")
	bert.click("nav", "Bag")
	bert.submit("#say", "line", "/guild Owls")
	bert.Until(`game.me.Guild`)
	bert.submit("#say", "line", "/g Off to the meadows.")
	bert.shows("#log", "[guild] Bert: Off to the meadows.")

	bert.Eval(`game.corrections = 0`, nil)
	bert.Key("KeyD", true)
	bert.Until(`game.me.Body.X > 7.5`)
	bert.Key("KeyD", false)
	anna.Until(`game.here('Hero').some(h => h.Name === 'Bert' && h.Body.X > 7.5)`)
	bert.Until(`game.corrections === 0`)
	bert.Key("Space", true) // aims at the nearest slime
	var at Spot
	bert.Eval(`({ X: game.at(game.me).X, Y: game.at(game.me).Y + 4 })`, &at)
	require.NoError(t, g.repo.DoWait(t.Context(), func(context.Context) error { return g.spawn(onLand(at), at, 1) }))
	bert.Until(`game.me.XP > 0`)
	if *screenshot != "" {
		require.NoError(t, g.repo.DoWait(t.Context(), func(context.Context) error { g.slimes = 120; return nil }))
		bert.Until(`game.here('Slime').length > 25 && game.effects.some(e => e.kind === 'shot')`)
		require.NoError(t, os.WriteFile(*screenshot, bert.Screenshot(), 0o644))
	}
	bert.Key("Space", false)
	anna.submit("#say", "line", "/w bert <b>Well</b> done")
	bert.shows("#log", "Anna: <b>Well</b> done")

	anna.click("#actions", "Dungeon")
	anna.Until(`game.here('Slime').some(s => s.Size === 4)`)
	anna.click("#actions", "Go home")
	bert.Eval(`(window.game = null, location.reload())`, nil)
	bert.Until(`game.me`)
	anna.click("#actions", "Duel")
	bert.click("#actions", "Duel")
	bert.Until(`game.me.Body.Inside && game.here('Hero').length === 2`)
	anna.click("#actions", "Give up")
	bert.shows("#log", "Bert has won a duel.")
	bert.click("nav", "Ranks")
	bert.shows("#ranks", "number 1 of 2")
	require.Empty(t, append(anna.Said(), bert.Said()...))
}
