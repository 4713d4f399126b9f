package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/chaos"
	"github.com/otpd/otpd/server"
)

func TestCoinsAddUpInChaos(t *testing.T) {
	tier.Integration(t)

	chaos.Run(t, chaos.Test[Avatar]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Login:   enterTown,
		Actions: chaos.Actions[Avatar]{
			"go home": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Visit, me.Profile)
			},
			"go out": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.GoOut, none{})
			},
			"furnish": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Furnish, Piece{Kind: "chair", X: uint8(p.Rand.IntN(10))})
			},
			"sell": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Sell, chaos.Pick[Furniture](p).ID())
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			s = s.WithDeleted()

			surplus := price * len(chaos.All[Furniture](s))
			for _, a := range chaos.All[Avatar](s) {
				surplus += int(a.Coins) - 30
			}
			require.Zero(t, surplus, "coins were doubled or lost")
		},
	})
}

func enterTown(ctx context.Context, p *chaos.Player) (*Avatar, error) {
	if err := p.SignIn(ctx); err != nil {
		return nil, err
	}
	gate, err := client.UberDOG[Gate](p.Client, gateID)
	if err != nil {
		return nil, err
	}
	if err := chaos.Call(ctx, &gate.Enter, none{}); err != nil {
		return nil, err
	}
	return client.AwaitOwn[Avatar](ctx, p.Client)
}

func TestFriendshipsAreMutualInChaos(t *testing.T) {
	tier.Integration(t)

	chaos.Run(t, chaos.Test[Profile]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Login:   chaos.Guest[Profile],
		Actions: chaos.Actions[Profile]{
			"befriend": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Befriend, chaos.Pick[Profile](p).ID())
			},
			"unfriend": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Unfriend, chaos.Pick[Profile](p).ID())
			},
			"whisper": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Whisper, Draft{To: chaos.Pick[Profile](p).ID(), Text: "psst"})
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			s = s.WithDeleted()

			listedBy := map[do.ID][]do.ID{}
			for _, p := range chaos.All[Profile](s) {
				for _, friend := range p.Friends {
					listedBy[friend] = append(listedBy[friend], p.ID())
				}
			}

			for _, p := range chaos.All[Profile](s) {
				require.ElementsMatch(t, listedBy[p.ID()], p.Friends)
				require.Len(t, p.Inbox, int(p.Received))
			}
		},
	})
}
