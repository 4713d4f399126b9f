package main

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/browser"
	"github.com/otpd/otpd/server"
)

// startProvider installs and runs npm's oidc-provider. register tells it the address of the game's page.
func startProvider(t *testing.T) (issuer string, register func(page string)) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("../../internal/test/openid")))
	install := exec.CommandContext(t.Context(),
		"npm", "ci", "--omit=dev", "--ignore-scripts", "--no-audit", "--no-fund", "--prefer-offline")
	install.Dir = dir
	output, err := install.CombinedOutput()
	require.NoError(t, err, "%s", output)

	node := exec.CommandContext(t.Context(), "node", "provider.js")
	node.Dir = dir
	node.Stderr = t.Output()
	in, err := node.StdinPipe()
	require.NoError(t, err)
	out, err := node.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, node.Start())
	t.Cleanup(func() { _ = node.Wait() }) // the end of the test has killed it

	lines := bufio.NewScanner(out)
	await := func(prefix string) string {
		for !strings.HasPrefix(lines.Text(), prefix) {
			require.True(t, lines.Scan(), "the provider has ended")
		}
		return lines.Text()
	}

	return await("http://"), func(page string) {
		_, err := fmt.Fprintln(in, page)
		require.NoError(t, err)
		await("ready")
	}
}

func TestAGuestSignsInWithOpenIDConnect(t *testing.T) {
	b := browser.Start(t)
	issuer, register := startProvider(t)
	s, err := server.Start(t.Context(), program(provider{issuer, "game"}),
		"--listen=127.0.0.1:0", "--admin=127.0.0.1:0", "--bus=127.0.0.1:0", "--data="+t.TempDir(), "--log-level=warn")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, s.Stop()) })
	address := "http://" + s.Addr() + "/"
	register(address)

	p := b.Open(address)
	guest := func() (name string) {
		p.Shows("#status", "Only this browser")
		p.Eval(`document.querySelector('#name').textContent`, &name)
		return name
	}
	newDevice := func() string {
		require.Empty(t, p.Said())
		p.Eval(`localStorage.clear()`, nil)
		p = b.Open(address) // the provider still knows this browser, and asks nothing
		return guest()
	}

	t.Log("a guest signs in, and keeps the account")
	first := guest()
	p.Click("#actions", "Sign in")
	p.Fill("input[name=login]", "<b>ann")
	p.Click("form", "Continue")
	p.Shows("#status", "Signed in as <b>ann.")
	p.Shows("#name", first)

	t.Log("the ID token is refused without the secret of its nonce")
	require.NotEqual(t, first, newDevice())
	p.Click("#actions", "Sign in")
	p.Shows("#status", "another account")
	p.Eval(`sessionStorage.nonce = ''`, nil)
	p.Click("#actions", "Keep this one")
	p.Shows("#status", "the ticket is not valid")
	p.Click("#actions", "Back")

	t.Log("another device gets to the first account")
	p.Click("#actions", "Sign in")
	p.Click("#actions", "Play that one")
	p.Shows("#name", first)

	t.Log("a player whose token is refused is asked")
	p.Eval(`localStorage.token = localStorage.token.slice(0, -8) + 'AAAAAAAA'`, nil)
	p = b.Open(address)
	p.Shows("#status", "the token is invalid")
	p.Click("#actions", "Start as a guest")
	second := guest()
	require.NotEqual(t, first, second)
	p = b.Open(address) // the refusal is in the console of the last page
	require.Equal(t, second, guest())

	t.Log("a third one takes the login, and unlinks it")
	third := newDevice()
	p.Click("#actions", "Sign in")
	p.Click("#actions", "Keep this one")
	p.Click("#actions", "Unlink")
	require.Equal(t, third, guest())
	require.Empty(t, p.Said())
}
