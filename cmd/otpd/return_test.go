package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/linktest"
)

// The daemon is killed and started again while a player is connected. The player's program logs in by itself as soon as
// possible, and gets the hero with its stored fields.
func TestPlayerComesBackAfterARestart(t *testing.T) {
	t.Parallel()
	n := &inn{t: t, server: serve(t, t.TempDir(), "--listen="+linktest.FreeAddr(t))}
	_, end := n.host()
	player := newHero(t, n.addr, n, "remy")
	before := player.gold
	n.kill()
	end()
	require.False(t, <-player.connected)
	n.server = serve(t, n.data, "--listen="+n.addr)
	n.host()
	require.True(t, <-player.connected)
	player.plays()
	require.GreaterOrEqual(t, player.gold, before+5)
}
