package main

import (
	"context"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/chaos"
	"github.com/otpd/otpd/server"
)

// TestChaos lets players act at random, with double clicks, logouts, updates and crashes in between. Add an action for
// each new feature, and a check for each rule that must always hold.
func TestChaos(t *testing.T) {
	chaos.Run(t, chaos.Test[Avatar]{
		Game:    func() server.Game { return new(game).server() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Players: 4,
		Login:   chaos.Guest[Avatar],
		Actions: chaos.Actions[Avatar]{
			"walk": walkAtRandom,
			"place": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Place, struct{}{})
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			require.Equal(t, coins, len(chaos.All[Coin](s)), "coins on the island")
			require.Equal(t, 4, len(chaos.All[Avatar](s)), "one avatar for each player")
			for _, a := range chaos.All[Avatar](s) {
				require.GreaterOrEqual(t, a.Score, int32(0), "nobody buys on credit")
			}

			lanterns := chaos.All[Lantern](s)
			for i, a := range lanterns {
				for _, b := range lanterns[:i] {
					distance := math.Hypot(float64(a.Pos.X-b.Pos.X), float64(a.Pos.Y-b.Pos.Y))
					require.Greater(t, distance, 1.99, "lanterns stand apart")
				}
			}
		},
	})
}

// walkAtRandom holds the stick in one direction for half a second.
func walkAtRandom(ctx context.Context, p *chaos.Player, me *Avatar) error {
	stick, err := client.Predict(p.Client, &me.Stick, func(b Body, _ Stick) Body { return b })
	if err != nil {
		return err
	}

	direction := Stick{X: int8(p.Rand.IntN(3) - 1), Y: int8(p.Rand.IntN(3) - 1)}
	for range 15 {
		if err := stick.Input(direction); err != nil {
			return err
		}
		if err := p.Client.Sleep(ctx, time.Second/30); err != nil {
			return err
		}
	}
	return nil
}
