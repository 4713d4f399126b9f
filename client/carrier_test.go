package client_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/internal/rig/linktest"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/test/testcluster"
)

// A player begins in a hotel that blocks UDP, goes on in a network that blocks TCP, and comes back to the hotel: all in one session.
func TestPlayerGoesThroughNetworksThatBlockUDP(t *testing.T) {
	tier.Integration(t)
	c := testcluster.New(t)
	serve(t, c, make(chan *FighterAI, 3))
	udp, tcp := linktest.NewRelays(t, c.Addr)
	udp.Cut(true)
	connected := make(chan bool, 10)
	r := classes(t)
	require.NoError(t, r.Behave(func() *FighterCL { return &FighterCL{} }))
	repo, err := client.Dial(t.Context(), udp.Addr(), client.Config{
		Registry: r, TLS: client.Pinned(c.Pin), Log: c.Log,
		Connected: func(_ context.Context, is bool) error { connected <- is; return nil },
	})
	require.NoError(t, err)
	c.Run(repo.Run)
	enter := func() {
		t.Helper()
		require.NoError(t, repo.DoWait(t.Context(), func(ctx context.Context) error {
			gate, err := client.UberDOG[Gate](repo, gateID)
			if err == nil {
				_, err = gate.Enter.Call(ctx, "Flippy")
			}
			return err
		}))
	}
	carrier := func() (by client.Carrier) {
		require.NoError(t, repo.DoWait(t.Context(), func(context.Context) error { by = repo.Carrier(); return nil }))
		return by
	}
	require.Equal(t, client.WebSocket, carrier())
	enter()
	for _, next := range []client.Carrier{client.QUIC, client.WebSocket} {
		udp.Cut(next != client.QUIC)
		tcp.Cut(next == client.QUIC)
		for !<-connected || carrier() != next { // on a busy machine a connection may be lost once more
		}
		enter()
	}
}

func TestCarrierCanBeChosen(t *testing.T) {
	c := testcluster.New(t)
	serve(t, c, make(chan *FighterAI, 1))
	for _, carrier := range []client.Carrier{client.QUIC, client.WebSocket} {
		repo, err := client.Dial(t.Context(), c.Addr, client.Config{Registry: classes(t), TLS: client.Pinned(c.Pin), Log: c.Log, Carrier: carrier})
		require.NoError(t, err)
		require.Equal(t, carrier, repo.Carrier())
		repo.Close()
	}
	_, err := client.Dial(t.Context(), c.Addr, client.Config{Registry: classes(t), Carrier: "pigeon"})
	require.ErrorIs(t, err, client.ErrConfig)
}
