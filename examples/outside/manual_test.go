package main

import (
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

func TestCommandsOfTheManualPayAndRefund(t *testing.T) {
	tier.Integration(t)
	page, err := os.ReadFile("../../docs/games/outside.md")
	require.NoError(t, err)
	script := regexp.MustCompile("send\\(\\) [^`]+").Find(page)

	s, hero := newShop(t)
	site := httptest.NewServer(s)
	shell := exec.CommandContext(t.Context(), "sh", "-ec", string(script))
	shell.Env = append(os.Environ(),
		"buyer="+hero.ID().String(), "url="+site.URL+"/hooks/stripe", "secret="+stripeSecret)
	output, err := shell.CombinedOutput()
	site.Close()

	require.NoError(t, err, "%s", output)
	require.Equal(t, "200\n200\n", string(output))
	require.EqualValues(t, 60, hero.Gems)
}
