package main

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/otpdtest/chaos"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog"
)

// These tests let players act at random, with double clicks, logouts, updates and crashes in between. Add an action for
// each new feature, and a check for each rule that must always hold.

const seeds = 4 // OTPDTEST_SEEDS=1-100 tries more

func TestCoinsAddUpInChaos(t *testing.T) {
	chaos.Run(t, chaos.Test[Avatar]{
		Game:    withDesigner,
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Seeds:   seeds,
		Login:   enterTown,
		Actions: chaos.Actions[Avatar]{
			"go home": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Visit, me.Profile)
			},
			"go out": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.GoOut, none{})
			},
			"buy": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Buy, Order{"chair", 5 + p.Rand.Int32N(2)})
			},
			"sell": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Sell, firstItem(me))
			},
			"furnish": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Furnish, Placement{firstItem(me), Tile{X: uint8(p.Rand.IntN(10))}})
			},
			"pick up": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.PickUp, chaos.Pick[Furniture](p).ID())
			},
			"say": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Say, "hello")
			},
			"push prices": pushPrices,
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			s = s.WithDeleted()

			var surplus int32
			for _, a := range chaos.All[Avatar](s) {
				surplus += a.Coins - startingCoins
				for _, item := range a.Bag {
					surplus += item.Paid
				}
			}
			for _, furniture := range chaos.All[Furniture](s) {
				surplus += furniture.Item.Paid
			}
			require.Zero(t, surplus, "coins were doubled or lost")
		},
	})
}

func firstItem(a *Avatar) uint32 {
	if len(a.Bag) == 0 {
		return 0
	}
	return a.Bag[0].Number
}

var designerID = do.WellKnown(99)

// Designer exists only in this test. It lets an action push a table, which players cannot do.
type Designer struct {
	do.Object
	Push do.Call[string, none] `do:"clsend,rate=10,max=200"`
}

type DesignerUD struct {
	Designer
	repo *ai.Repository
}

func (d *DesignerUD) OnPush(ctx context.Context, rows string) (none, error) {
	return none{}, pushWares(ctx, d.repo, rows)
}

func withDesigner() server.Game {
	g := &game{capacity: 2}
	program := g.program()
	program.Classes = func(r *do.Registry) error {
		behaviour := func() *DesignerUD { return &DesignerUD{repo: g.repo} }
		return errors.Join(g.classes(r), r.UberDOG(designerID, Designer{}, false), r.Behave(behaviour))
	}
	program.Start = func(repo *ai.Repository) error {
		return errors.Join(g.start(repo), uberdog.Serve(repo, designerID, &DesignerUD{repo: repo}))
	}
	return program
}

// pushPrices changes the price of the chair, or removes it from the shop.
func pushPrices(ctx context.Context, p *chaos.Player, _ *Avatar) error {
	designer, err := client.UberDOG[Designer](p.Client, designerID)
	if err != nil {
		return err
	}

	rows := []string{"chair,Chair,chair,#c98a4b,5", "chair,Chair,chair,#c98a4b,6", "bed,Bed,bed,#5581c4,25"}
	return chaos.Call(ctx, &designer.Push, rows[p.Rand.IntN(len(rows))])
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
	chaos.Run(t, chaos.Test[Profile]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Seeds:   seeds,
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

func TestBlockingAndReportsInChaos(t *testing.T) {
	// Each action is about a random player.
	about := func(call func(*Profile) *do.Call[do.ID, none]) func(context.Context, *chaos.Player, *Profile) error {
		return func(ctx context.Context, p *chaos.Player, me *Profile) error {
			return chaos.Call(ctx, call(me), chaos.Pick[Profile](p).ID())
		}
	}

	chaos.Run(t, chaos.Test[Profile]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Seeds:   seeds,
		Login:   chaos.Guest[Profile],
		Actions: chaos.Actions[Profile]{
			"befriend": about(func(me *Profile) *do.Call[do.ID, none] { return &me.Befriend }),
			"block":    about(func(me *Profile) *do.Call[do.ID, none] { return &me.Block }),
			"unblock":  about(func(me *Profile) *do.Call[do.ID, none] { return &me.Unblock }),
			"whisper": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Whisper, Draft{To: chaos.Pick[Profile](p).ID(), Text: "psst"})
			},
			"report": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Report, Complaint{About: chaos.Pick[Profile](p).ID(), Text: "rude"})
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			for _, p := range chaos.All[Profile](s) {
				for _, other := range chaos.All[Profile](s) {
					if p.blocks(other.ID()) {
						require.NotContains(t, slices.Concat(p.Friends, p.Requests), other.ID())
						require.NotContains(t, slices.Concat(other.Friends, other.Requests), p.ID())
					}
				}
				for _, line := range p.Inbox {
					require.False(t, p.blocks(line.From.ID), "a blocked player has whispered")
				}
			}

			reports := chaos.All[Report](s.WithDeleted())
			require.GreaterOrEqual(t, len(reports), s.Succeeded("report"), "a report was lost")
		},
	})
}

func TestClansInChaos(t *testing.T) {
	var sawEmptyTown sync.Map // by world
	chaos.Run(t, chaos.Test[Profile]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Seeds:   seeds,
		Login:   chaos.Guest[Profile],
		Actions: chaos.Actions[Profile]{
			"found": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Found, []string{"Wolves", "WOLVES", "Owls", "Eels"}[p.Rand.IntN(4)])
			},
			"join": func(ctx context.Context, p *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Join, cmp.Or(chaos.Pick[Clan](p).Name, "Nobody"))
			},
			"leave": func(ctx context.Context, _ *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Leave, none{})
			},
			"post": func(ctx context.Context, _ *chaos.Player, me *Profile) error {
				return chaos.Call(ctx, &me.Post, "hello")
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			members, online := map[do.ID][]Person{}, 0
			for _, p := range chaos.All[Profile](s) {
				if !p.Clan.IsZero() {
					members[p.Clan] = append(members[p.Clan], Person{p.ID(), p.Name})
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

func TestCalendarInChaos(t *testing.T) {
	zones := []string{"Pacific/Kiritimati", "Asia/Tokyo", "Europe/Berlin", "America/Lima", "Etc/GMT+12", "Local"}
	chaos.Run(t, chaos.Test[Avatar]{
		Game:    func() server.Game { return (&game{capacity: 2}).program() },
		Options: []otpdtest.Option{otpdtest.FailOnAdviceOf("0.8.0")},
		Seeds:   seeds,
		Login:   enterTown,
		Actions: chaos.Actions[Avatar]{
			"check in": func(ctx context.Context, p *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.CheckIn, zones[p.Rand.IntN(len(zones))])
			},
			"fish": func(ctx context.Context, _ *chaos.Player, me *Avatar) error {
				return chaos.Call(ctx, &me.Fish, none{})
			},
		},
		Check: func(t testing.TB, s *chaos.Snapshot) {
			checkRewards(t, s)
			checkParty(t, s)
			checkPrizes(t, s)
		},
	})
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
