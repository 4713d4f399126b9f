package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

func TestPanelsFitAPhone(t *testing.T) {
	b := browser.Start(t)
	s, err := server.Start(t.Context(), new(game).program(),
		"--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+t.TempDir(), "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })

	p := tab{b.Open("http://" + s.Addr())}
	p.Until(`window.game`)
	p.FitsPhones("rpg-title", "#title", "0")

	p.submit("#create", "hero", "Anna")
	p.shows("#actions", "Duel")
	p.FitsPhones("rpg", "#hud > *", "0")

	const crowded = `
		document.querySelector('#notice').textContent = 'You do not have enough gold for that.',
		document.querySelector('#log').innerHTML = '<div>Bert: Hello!</div>'.repeat(20),
		document.querySelector('#questions').innerHTML = '<div class="card"><div class="row">' +
			'<span>Bert invites you to a party.</span><button>Accept</button><button>Decline</button></div></div>'`
	p.click("nav", "Mail")
	p.FitsPhones("rpg-crowded", "#hud > *, #questions, #notice", crowded)
}
