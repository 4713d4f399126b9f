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

// No slime dies here, so there is no loot: all gold and potions are those with which the heroes have started.
func TestGoodsAddUpInChaos(t *testing.T) {
	tier.Integration(t)

	chaos.Run(t, chaos.Test[Hero]{
		Game:    func() server.Game { return new(game).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Views: func(r *do.Registry) error {
			agreeable := &player{answer: func(context.Context, string) bool { return true }}
			return r.Behave(func() *HeroView { return &HeroView{p: agreeable} })
		},
		Login: playFirstHero,
		Actions: chaos.Actions[Hero]{
			"sell": func(ctx context.Context, p *chaos.Player, me *Hero) error {
				offer := Offer{To: chaos.Pick[Hero](p).ID(), Item: "potion", Price: p.Rand.Int32N(8)}
				return chaos.Call(ctx, &me.Sell, offer)
			},
			"post": func(ctx context.Context, p *chaos.Player, me *Hero) error {
				goods := Goods{Gold: p.Rand.Int32N(4), Item: "potion", Count: p.Rand.Int32N(2)}
				return chaos.Call(ctx, &me.Post, Parcel{Name: chaos.Pick[Hero](p).Name, Goods: goods})
			},
			"collect": func(ctx context.Context, p *chaos.Player, me *Hero) error {
				return chaos.Call(ctx, &me.Collect, chaos.Pick[Letter](p).ID())
			},
			"invite": func(ctx context.Context, p *chaos.Player, me *Hero) error {
				return chaos.Call(ctx, &me.Invite, chaos.Pick[Hero](p).ID())
			},
			"queue": func(ctx context.Context, _ *chaos.Player, me *Hero) error {
				return chaos.Call(ctx, &me.Queue, true)
			},
			"descend": func(ctx context.Context, _ *chaos.Player, me *Hero) error {
				return chaos.Call(ctx, &me.Descend, none{})
			},
			"go home": func(ctx context.Context, _ *chaos.Player, me *Hero) error {
				return chaos.Call(ctx, &me.GoHome, none{})
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			s = s.WithDeleted()

			var gold, potions int32
			for _, h := range chaos.All[Hero](s) {
				gold += h.Gold - 20
				potions += h.Bag["potion"] - 3
			}
			for _, l := range chaos.All[Letter](s) {
				gold += l.Parcel.Goods.Gold
				potions += l.Parcel.Goods.Count
			}

			require.Zero(t, gold, "gold was doubled or lost")
			require.Zero(t, potions, "potions were doubled or lost")
		},
	})
}

// playFirstHero enters the world with the player's hero, which the first session creates.
func playFirstHero(ctx context.Context, p *chaos.Player) (*Hero, error) {
	if err := p.SignIn(ctx); err != nil {
		return nil, err
	}
	realm, err := client.UberDOG[Realm](p.Client, realmID())
	if err != nil {
		return nil, err
	}

	heroes, err := realm.Heroes.Call(ctx, none{})
	if err != nil {
		return nil, err
	}
	if len(heroes) == 0 {
		id, err := realm.Create.Call(ctx, p.Name)
		if err != nil {
			return nil, err
		}
		heroes = append(heroes, Character{ID: id})
	}

	if err := chaos.Call(ctx, &realm.Play, heroes[0].ID); err != nil {
		return nil, err
	}
	return client.AwaitOwn[Hero](ctx, p.Client)
}
