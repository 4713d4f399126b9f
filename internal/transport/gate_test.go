package transport

import (
	"context"
	"crypto/tls"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// A handshake waits for a place, and no longer.
func TestHandshakesWaitForAPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate(NewPlaces())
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

// While the handshakes of one listener have all places, another listener of the process begins none.
func TestListenersShareTheirPlaces(t *testing.T) {
	places := make(Places, 1)
	first, _ := serveWeb(t, WebConfig{}, func(c *ListenConfig) { c.Places = places })
	second, cert := serveWeb(t, WebConfig{}, func(c *ListenConfig) { c.Places = places })
	dial := func(ctx context.Context) error {
		conn, err := DialTLS(ctx, second.Addr().String(), DialConfig{TLS: Pinned(Pin(cert))})
		if err == nil {
			err = conn.Close(0, "")
		}
		return err
	}
	busy := first.(*listener).gate
	busy.begin()
	soon, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	err := dial(soon)
	busy.rest()
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.NoError(t, dial(t.Context()))
}

func TestAWaitForAPlaceDoesNotUseUpTheClientsTime(t *testing.T) {
	t.Parallel()
	const limit = 3 * time.Second

	places := make(Places, 1)
	l, cert := serveWeb(t, WebConfig{}, func(c *ListenConfig) {
		c.Places, c.StreamTimeout = places, limit
		c.TLS.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			go func() { // another handshake gets the place that this one has now
				places <- struct{}{}
				time.AfterFunc(limit, func() { <-places })
			}()
			time.Sleep(50 * time.Millisecond)
			return nil, nil
		}
	})

	conn, err := DialWebSocket(t.Context(), "wss://"+l.Addr().String(), Pinned(Pin(cert)))
	require.NoError(t, err)
	require.NoError(t, conn.Close(0, ""))
}
