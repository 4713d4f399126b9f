package link

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A handshake waits for a place, and no longer.
func TestHandshakesWaitForAPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate()
		defer g.players.Close()
		for range cap(g.places) {
			g.begin()
		}
		begin := time.Now()
		time.AfterFunc(time.Second, g.rest)
		require.True(t, g.admit())
		require.WithinRange(t, time.Now(), begin.Add(time.Second), begin.Add(time.Second+gateMarking))
		require.Len(t, g.places, cap(g.places)-1)
	})
}
