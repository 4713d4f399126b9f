package client_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/testcluster"
	"github.com/otpd/otpd/internal/transport"
)

// A player's network is gone for a while. What both sides did meanwhile arrives once, in order, at the same Go values.
func TestSessionOutlivesItsConnection(t *testing.T) {
	tier.Integration(t)
	c := testcluster.New(t)
	made := make(chan *FighterAI, 1)
	game := serve(t, c, made)
	addr, err := net.ResolveUDPAddr("udp", c.Addr)
	require.NoError(t, err)
	path := linktest.NewRelay(t, addr, 0)

	var dares atomic.Int32
	connected := make(chan bool, 10)
	r := classes(t)
	require.NoError(t, r.Behave(func() *FighterCL {
		return &FighterCL{dare: func(context.Context, string) (consent, error) {
			dares.Add(1)
			return consent{"gladly"}, nil
		}}
	}))
	repo, err := client.Dial(t.Context(), path.Addr(), client.Config{
		Registry: r, TLS: client.Pinned(c.Pin), Log: c.Log,
		Connected: func(_ context.Context, is bool) error { connected <- is; return nil },
	})
	require.NoError(t, err)
	c.Run(repo.Run)
	var mine *FighterCL
	require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error {
		gate, err := client.UberDOG[Gate](repo, gateID)
		if err != nil {
			return err
		}
		id, err := gate.Enter.Call(ctx, "Flippy")
		if err != nil {
			return err
		}
		mine = client.Find[FighterCL](repo, id)
		if err != nil {
			return err
		}
		view, err := repo.AddInterest(arena.Parent, arena.Zone)
		if err != nil {
			return err
		}
		return view.Wait(ctx)
	}))
	theirs := <-made

	for outage := range 3 {
		path.Cut(true)
		fought := make(chan error, 1)
		var said string
		require.NoError(t, repo.Do(func(ctx context.Context) (err error) {
			said, err = mine.Fight.Call(ctx, "Joe")
			fought <- err
			return nil
		}))
		require.False(t, <-connected)
		require.NoError(t, game.DoWait(t.Context(), func(context.Context) error { theirs.Wins += 10; return nil }))
		path.Cut(false)
		require.NoError(t, <-fought)
		require.Equal(t, "owner says gladly", said)
		require.True(t, <-connected)
		require.EqualValues(t, outage+1, dares.Load(), "each call is answered once")
		require.NoError(t, repo.DoWait(t.Context(), func(context.Context) error {
			require.EqualValues(t, 11*(outage+1), mine.Wins)
			return nil
		}))
	}
}

// A server forgets a connection without a word when it has not heard the client for too long, and answers what comes later with a stateless
// reset. The client comes back to its session by itself, and nothing that it sent is lost.
func TestClientComesBackWhenTheServerHasForgottenIt(t *testing.T) {
	c := testcluster.New(t)
	serve(t, c, make(chan *FighterAI, 1))
	addr, err := net.ResolveUDPAddr("udp", c.Addr)
	require.NoError(t, err)
	path := linktest.NewRelay(t, addr, 0)
	connected := make(chan bool, 10)
	repo, err := client.Dial(t.Context(), path.Addr(), client.Config{
		Registry: classes(t), TLS: client.Pinned(c.Pin), Log: c.Log, Carrier: client.QUIC,
		Connected: func(_ context.Context, is bool) error { connected <- is; return nil },
	})
	require.NoError(t, err)
	c.Run(repo.Run)

	// To the client, a server that knows no connection at all is one that has forgotten its own. Nobody can come back there.
	cert, err := transport.DevCertificate(time.Now(), "127.0.0.1")
	require.NoError(t, err)
	forgetful, err := transport.Listen(transport.ListenConfig{
		Addr: "127.0.0.1:0", TLS: transport.Serving(cert), ResetKey: make([]byte, transport.ResetKeyLen),
	})
	require.NoError(t, err)
	defer forgetful.Close()
	path.Lead(forgetful.Addr().String())
	entered := make(chan error, 1)
	require.NoError(t, repo.Do(func(ctx context.Context) error {
		gate, err := client.UberDOG[Gate](repo, gateID)
		if err == nil {
			_, err = gate.Enter.Call(ctx, "Flippy the Third")
		}
		entered <- err
		return nil
	}))
	require.False(t, <-connected)
	path.Lead(addr.String())
	require.True(t, <-connected)
	require.NoError(t, <-entered)
}
