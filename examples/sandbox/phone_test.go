package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

func TestPanelsFitAPhone(t *testing.T) {
	b := browser.Start(t)
	s, err := server.Start(t.Context(), program(&game{land: surface}, &game{land: cave}),
		"--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+t.TempDir(), "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })

	p := b.Open("http://" + s.Addr())
	p.Until(`window.game?.me && document.querySelector('#where').textContent`)

	const notice = `document.querySelector('#notice').textContent = 'You need more wood and stone to build that.'`
	p.FitsPhones("sandbox", ".card, nav button, #notice", notice)
}
