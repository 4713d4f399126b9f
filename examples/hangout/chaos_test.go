package main

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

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
			exists := map[do.ID]bool{}
			listedBy := map[do.ID][]do.ID{}
			for _, p := range chaos.All[Profile](s) {
				exists[p.ID()] = true
				for _, friend := range p.Friends {
					listedBy[friend] = append(listedBy[friend], p.ID())
				}
			}

			for _, p := range chaos.All[Profile](s) {
				// A request that is accepted while its sender is being erased can leave that id behind.
				friends := slices.DeleteFunc(p.Friends, func(id do.ID) bool { return !exists[id] })
				require.ElementsMatch(t, listedBy[p.ID()], friends)
				require.Len(t, p.Inbox, int(p.Received))
			}
		},
	})
}

func TestClansInChaos(t *testing.T) {
	tier.Integration(t)

	var sawEmptyTown sync.Map // by world
	chaos.Run(t, chaos.Test[Profile]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Login:   chaos.Guest[Profile],
		Actions: chaos.Actions[Profile]{
			"found": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Found, []string{"Wolves", "WOLVES", "Owls", "Eels"}[p.Rand.IntN(4)])
			},
			"join": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Join, chaos.Pick[Clan](p).ID())
			},
			"leave": func(ctx context.Context, _ *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Leave, none{})
			},
			"post": func(ctx context.Context, _ *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Post, "hello")
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			members, online := map[do.ID][]Member{}, 0
			for _, p := range chaos.All[Profile](s) {
				if !p.Clan.IsZero() {
					members[p.Clan] = append(members[p.Clan], Member{p.ID(), p.Name})
				}
				if s.InMemory(p.ID()) {
					online++
					require.True(t, p.Clan.IsZero() || s.InMemory(p.Clan), "an online member's clan is not loaded")
				}
			}

			// Later checks can follow a restart too closely.
			unloaded := false
			if online == 0 {
				_, again := sawEmptyTown.LoadOrStore(t, true)
				unloaded = !again
			}

			clans := chaos.All[Clan](s)
			for _, c := range clans {
				require.ElementsMatch(t, members[c.ID()], c.Members, "a deleted player is in a clan, or leads it")
				require.False(t, unloaded && s.InMemory(c.ID()), "a clan stays loaded without players")
			}
			require.Len(t, clans, len(members))
		},
	})
}

func TestShopAndCalendarInChaos(t *testing.T) {
	tier.Integration(t)

	zones := []string{"Pacific/Kiritimati", "Asia/Tokyo", "Europe/Berlin", "America/Lima", "Etc/GMT+12", "Local"}
	chaos.Run(t, chaos.Test[Avatar]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Login:   enterTown,
		Actions: chaos.Actions[Avatar]{
			"buy": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				hat := []string{"cap", "beret", "crown"}[p.Rand.IntN(3)]
				return chaos.Call(ctx, &me.Buy, Order{hat, chaos.Pick[Shop](p).Prices[hat]})
			},
			"check in": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.CheckIn, zones[p.Rand.IntN(len(zones))])
			},
			"fish": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Fish, none{})
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			checkShop(t, s)
			checkRewards(t, s)
			checkParty(t, s)
			checkPrizes(t, s)
		},
	})
}

func checkShop(t testing.TB, s *chaos.Snapshot) {
	require.True(t, s.InMemory(shopID), "the shop has not reopened")
	require.Len(t, chaos.All[Shopkeeper](s), 1)

	shop := chaos.All[Shop](s)[0]
	for _, a := range chaos.All[Avatar](s.WithDeleted()) {
		for _, hat := range a.Hats {
			shop.Takings -= shop.Prices[hat]
		}
	}
	require.Zero(t, shop.Takings, "a hat was not paid for once")
}

// The earth has at most three dates at a time.
func checkRewards(t testing.TB, s *chaos.Snapshot) {
	for _, a := range chaos.All[Avatar](s) {
		days := int32(s.Now().Sub(time.UnixMilli(a.ID().UnixMilli())) / (24 * time.Hour))
		require.LessOrEqual(t, a.CheckIns, days+3, "a change of time zone has paid again")
	}
}

func checkParty(t testing.TB, s *chaos.Snapshot) {
	isWeekend := func(at time.Time) bool {
		at = at.In(berlin)
		return at.Weekday() == time.Saturday || at.Weekday() == time.Sunday ||
			(at.Weekday() == time.Friday && at.Hour() >= 18)
	}

	want := isWeekend(s.Now())
	if isWeekend(s.Now().Add(time.Second)) == want { // the snapshot takes a moment
		require.Equal(t, want, chaos.All[Town](s)[0].Party, "the party is on the wrong day")
		require.Equal(t, want, len(chaos.All[Bonfire](s)) == 1, "the bonfire does not fit the party")
	}
}

func checkPrizes(t testing.TB, s *chaos.Snapshot) {
	paid := map[string]int{}
	for _, a := range chaos.All[Avatar](s.WithDeleted()) {
		require.Equal(t, a.Trophies, slices.Compact(slices.Clone(a.Trophies)), "a week was paid twice")
		for _, name := range a.Trophies {
			paid[name]++
			require.LessOrEqual(t, paid[name], winners)
			require.Less(t, name, week(s.Now().Add(time.Second)), "a week was paid before its end")
		}
	}

	for _, a := range chaos.All[Avatar](s) {
		if !a.LastCatch.IsZero() && week(a.LastCatch) != week(s.Now()) {
			require.NotZero(t, paid[week(a.LastCatch)], "a week was not paid")
		}
	}
}
