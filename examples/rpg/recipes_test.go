package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

func TestCharacters(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.login("anna", ""), w.login("bert", "")
		aria, brea := call(anna, &anna.realm.Create, "Aria"), call(anna, &anna.realm.Create, "Brea")
		refused(bert, &bert.realm.Create, "aRIA", "that name is taken")
		require.Equal(t, 1, twice(anna, &anna.realm.Create, "Cleo", "Dora"), "three heroes at most")
		require.Len(t, call(anna, &anna.realm.Heroes, none{}), 3)
		refused(bert, &bert.realm.Play, aria, "belongs to another account")
		require.ErrorIs(t, w.game.repo.DoWait(t.Context(), func(ctx context.Context) error { return w.game.accounts.Play(ctx, ai.Place{ID: aria}) }), ai.CodeDenied)
		require.Equal(t, 2, twice(anna, &anna.realm.Play, brea, aria))
		require.Len(t, ai.FindAll[HeroAI](w.game.repo), 1, "one hero at a time")
		anna.enter(aria).change(func(h *HeroAI) error { h.Gold = 77; return h.teleport(onLand(Spot{X: 30}), 30, 0) })
		require.EqualValues(t, 30, anna.enter(aria).me.Body.X, "a login that is repeated changes nothing")
		bert.enter(call(bert, &bert.realm.Create, "Bert"))
		require.NotNil(t, anna.enter(brea).sees(bert), "the view follows the next hero")
		bert.logout()
		anna.enter(aria)

		// Another tab takes the hero while the first one still has it.
		tab := w.login("tab", anna.token).enter(aria)
		require.Error(t, anna.Err())
		require.EqualValues(t, 77, tab.me.Gold)
		tab.logout()
		require.Empty(t, ai.FindAll[HeroAI](w.game.repo))
	})
}

func TestMovement(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("Anna"), w.join("Bert")
		require.Greater(t, math.Abs(anna.me.Body.X-bert.me.Body.X), 0.0, "they do not start on top of each other")
		anna.put(0, 0)
		anna.predictor.Value()
		anna.predictor.Corrected = func(from, to Body) { t.Errorf("corrected from %v to %v", from, to) }
		require.Equal(t, 1, anna.predictor.Due())
		require.NoError(t, anna.predictor.Input(Stick{X: 1}))
		require.InDelta(t, 0.2, anna.predictor.Value().X, 1e-9, "before the server knows")
		anna.hold(Stick{X: 1, Y: -1}, 2*time.Second)
		require.InDelta(t, 8.6, anna.me.Body.X, 0.3)
		require.Equal(t, anna.me.Body, bert.sees(anna).Body)

		anna.hold(Stick{X: 1}, 6*time.Second)
		require.EqualValues(t, 39, anna.me.Body.X)
		require.Nil(t, bert.sees(anna), "too far away")

		at := anna.me.Location()
		w.Expect("not allowed")
		w.Do(anna, func(context.Context) error { return anna.me.Move(onLand(Spot{})) })
		w.Advance(time.Second)
		require.Equal(t, at, anna.me.Location())
	})
}

func TestCombatRewinds(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		// The slime runs to Bert, across Anna's line of fire. She stands in the village.
		anna, bert := w.join("Anna"), w.join("Bert")
		anna.put(6, 0)
		bert.put(12, 3.4)
		for _, c := range []struct {
			seen time.Duration
			hp   int32
		}{{0, 20}, {350 * time.Millisecond, 10}} {
			var slime *SlimeAI
			w.Do(w.game.repo, func(context.Context) error { return w.game.spawn(onLand(Spot{X: 12, Y: -3}), Spot{X: 12, Y: -3}, 1) })
			slime = ai.FindAll[SlimeAI](w.game.repo)[0]
			for slime.Pos.Y < 1 {
				w.Advance(10 * time.Millisecond)
			}
			require.NoError(t, anna.predictor.Input(Stick{Fire: true, Seen: w.Now().Add(-c.seen)}))
			anna.hold(Stick{}, time.Second/2)
			require.Equal(t, c.hp, slime.HP, "it was in the line %v ago", c.seen)
			w.Do(w.game.repo, func(context.Context) error { return slime.Delete() })
		}
		require.Less(t, bert.me.HP, int32(maxHP), "it bites")
	})
}

func TestLootAndBag(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("Anna"), w.join("Bert")
		anna.put(20, 0)
		w.Do(w.game.repo, func(context.Context) error { return w.game.spawn(onLand(Spot{X: 26}), Spot{X: 26}, 1) })
		anna.hold(Stick{Fire: true}, time.Second)
		require.EqualValues(t, 5, anna.me.XP)
		require.Empty(t, client.FindAll[Slime](anna.Repository))
		loot := client.FindAll[Loot](anna.Repository)
		require.Len(t, loot, 1)

		// Both step on it at once.
		for _, p := range []*player{anna, bert} {
			p.put(loot[0].Pos.X, loot[0].Pos.Y)
		}
		require.NoError(t, anna.predictor.Input(Stick{}))
		bert.hold(Stick{}, time.Second/4)
		require.Equal(t, 40+loot[0].Goods.Gold, anna.me.Gold+bert.me.Gold)
		require.Empty(t, client.FindAll[Loot](anna.Repository))

		anna.change(func(h *HeroAI) error { h.HP, h.Bag = 10, map[string]int32{"potion": 1}; return nil })
		call(anna, &anna.me.Drink, none{})
		refused(anna, &anna.me.Drink, none{}, "does not have")
		require.EqualValues(t, 60, anna.me.HP)
		anna.logout()
		require.Empty(t, anna.back().me.Bag)
	})
}

func TestTrade(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("Anna"), w.join("Bert")
		holdings := func() []int32 {
			return []int32{anna.me.Gold, anna.me.Bag["potion"], bert.me.Gold, bert.me.Bag["potion"]}
		}
		offer := Offer{To: bert.me.ID(), Item: "potion", Price: 15}
		slowly := func(ctx context.Context, q string) bool {
			require.Equal(t, "Anna offers you a potion for 15 gold.", q)
			return bert.Sleep(ctx, 12*time.Second) == nil
		}
		bert.answer = func(context.Context, string) bool { return false }
		refused(anna, &anna.me.Sell, offer, "Bert has not accepted")
		refused(anna, &anna.me.Sell, Offer{To: anna.me.ID(), Item: "potion"}, "no such player")

		// The seller logs out while the buyer thinks.
		bert.answer = slowly
		require.NoError(t, anna.Do(func(ctx context.Context) error {
			_, _ = anna.me.Sell.Call(ctx, offer)
			return nil
		}))
		w.Advance(time.Second)
		anna.logout()
		w.Advance(15 * time.Second)
		anna = anna.back()
		require.Equal(t, []int32{20, 3, 20, 3}, holdings())

		require.Zero(t, twice(anna, &anna.me.Sell, offer, offer), "not answered yet")
		w.Advance(15 * time.Second)
		require.Equal(t, []int32{35, 2, 5, 4}, holdings(), "Bert can pay for one")
	})
}

func TestPartyAndDungeon(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert, carl := w.join("Anna"), w.join("Bert"), w.join("Carl")
		call(anna, &anna.me.Invite, bert.me.ID())
		require.Equal(t, []do.ID{anna.me.ID()}, bert.me.Party)

		call(anna, &anna.me.Descend, none{})
		dungeon := anna.me.Location()
		require.Len(t, client.FindAll[Slime](anna.Repository), 7)
		anna.change(func(h *HeroAI) error { return h.hurt(30) })
		require.EqualValues(t, 70, bert.sees(anna).HP, "the party frame")
		require.Nil(t, carl.sees(anna))

		call(bert, &bert.me.Descend, none{})
		call(carl, &carl.me.Descend, none{})
		require.Equal(t, dungeon, bert.me.Location())
		require.NotEqual(t, dungeon, carl.me.Location())

		// Carl's client knows the id, and still cannot look in.
		_ = carl.DoWait(t.Context(), func(ctx context.Context) error {
			view, err := carl.AddInterest(dungeon.Parent, dungeon.Zone)
			require.NoError(t, err)
			require.Error(t, view.Wait(ctx))
			return nil
		})
		require.Nil(t, carl.sees(anna))
		carl.logout()

		bert.logout()
		require.Empty(t, anna.me.Party)
		anna.change(func(h *HeroAI) error { return h.hurt(maxHP) })
		require.Equal(t, landID(), anna.me.Location().Parent)
		w.Advance(8 * time.Second)
		require.Empty(t, ai.FindAll[Room](w.game.repo))
		require.Empty(t, ai.FindAll[SlimeAI](w.game.repo))
		require.NoError(t, anna.Err())
	})
}

func TestGuildChat(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert, carl := w.join("Anna"), w.join("Bert"), w.join("Carl")
		refused(anna, &anna.me.TellGuild, "hello?", "no group")
		for _, p := range []*player{anna, bert, carl} {
			call(p, &p.me.JoinGuild, "Owls")
		}
		call(carl, &carl.me.JoinGuild, "Foxes")
		bert.logout()
		bert = bert.back()
		require.Equal(t, "Owls", bert.me.Guild)
		call(bert, &bert.me.Descend, none{})
		call(anna, &anna.me.TellGuild, "hoot")
		require.Equal(t, []Line{{"guild", "Anna", "hoot"}}, bert.lines)
		require.Empty(t, carl.lines)
	})
}

func TestFriends(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("Anna"), w.join("Bert")
		require.Equal(t, 2, twice(anna, &anna.me.Befriend, bert.me.ID(), bert.me.ID()))
		require.Equal(t, []string{"Anna"}, bert.me.FriendNames)
		anna.put(38, 38)
		require.NotNil(t, anna.sees(bert), "a friend is seen anywhere")
		call(anna, &anna.me.Whisper, Line{Name: "bERT", Text: "psst"})
		require.Equal(t, []Line{{"whisper", "Anna", "psst"}}, bert.lines)
		for _, name := range []string{"Carl", ""} {
			refused(anna, &anna.me.Whisper, Line{Name: name}, "there is no hero called")
		}

		bert.logout()
		require.Nil(t, anna.sees(bert))
		refused(anna, &anna.me.Whisper, Line{Name: "bert"}, "Bert is not online")
		bert = bert.back()
		require.NotNil(t, anna.sees(bert))

		call(anna, &anna.me.Unfriend, bert.me.ID())
		require.Nil(t, bert.sees(anna))
		require.Nil(t, anna.sees(bert))
		call(anna, &anna.me.Befriend, bert.me.ID())
		bert.logout()
		call(anna, &anna.me.Unfriend, bert.me.ID())
		require.Empty(t, bert.back().me.Friends)
	})
}

func TestADeletedAccountLeavesNoLetterAndCanBeUnfriended(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("Anna"), w.join("Bert")
		hero, account := bert.me.ID(), do.ID{}
		call(anna, &anna.me.Befriend, hero)
		call(anna, &anna.me.Post, Parcel{Name: "bert", Text: "for you"})
		w.Do(w.game.repo, func(context.Context) error { account = ai.Find[Hero](w.game.repo, hero).Account; return nil })
		bert.logout()
		w.Do(w.game.repo, func(ctx context.Context) error { _, err := w.game.accounts.OnDeleteAccount(ctx, account); return err })
		w.Do(w.game.repo, func(ctx context.Context) error {
			n, err := ai.Count[Letter](ctx, w.game.repo)
			require.Zero(t, n)
			return err
		})
		call(anna, &anna.me.Unfriend, hero)
		require.Empty(t, anna.me.Friends)
	})
}

func TestMail(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("Anna"), w.join("Bert")
		parcel := Parcel{"bert", "for you", Goods{Gold: 15, Item: "potion", Count: 1}}
		require.Equal(t, 1, twice(anna, &anna.me.Post, parcel, parcel), "she can pay for one")
		require.Equal(t, []Line{{"mail", "Anna", "a letter for Bert"}}, bert.lines)
		bert.logout()
		call(anna, &anna.me.Post, Parcel{Name: "Bert", Goods: Goods{Gold: 5}})
		require.Zero(t, anna.me.Gold)

		bert = bert.back()
		inbox := call(bert, &bert.me.Inbox, none{})
		require.Len(t, inbox, 2)
		for key, letter := range inbox {
			id, err := do.ParseID(key)
			require.NoError(t, err)
			require.Equal(t, "Anna", letter.Name)
			refused(anna, &anna.me.Collect, id, "not for you")
			require.Equal(t, 1, twice(bert, &bert.me.Collect, id, id))
		}
		require.Equal(t, []int32{40, 4, 2}, []int32{bert.me.Gold, bert.me.Bag["potion"], anna.me.Bag["potion"]})
		require.Empty(t, call(bert, &bert.me.Inbox, none{}))
	})
}

func TestLeaderboard(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.join("Anna")
		w.Do(w.game.repo, func(ctx context.Context) error {
			for i := range int32(30) {
				h := do.New[Hero]()
				h.Slot, h.Name, h.XP = fmt.Sprint(i), fmt.Sprint("Hero", i), 10*(i+1)
				_, err := w.game.repo.CreateStored(ctx, h, ai.Place{})
				require.NoError(t, err)
			}
			return nil
		})
		anna.change(func(h *HeroAI) error { h.XP = 105; return nil })
		board := call(anna, &anna.me.Ranking, none{})
		require.Equal(t, []int32{21, 31}, []int32{board.Rank, board.Of})
		require.Len(t, board.Best, 10)
		require.Equal(t, "Hero29", board.Best[0].Name)
	})
}

func TestDuelQueue(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert, carl := w.join("Anna"), w.join("Bert"), w.join("Carl")
		carl.change(func(h *HeroAI) error { h.XP = 3000; return nil })
		call(carl, &carl.me.Queue, true)
		call(anna, &anna.me.Queue, true)

		w.Kill("game") // the queue outlives the program
		w.start("next")
		call(bert, &bert.me.Queue, true)
		w.Advance(2 * time.Second)
		require.Equal(t, bert.me.ID(), anna.me.Opponent)
		require.Equal(t, bert.me.Location(), anna.me.Location())
		require.True(t, carl.me.Queued, "too strong for them")

		anna.hold(Stick{X: -int8(math.Copysign(1, anna.me.Body.X))}, time.Second)
		anna.hold(Stick{Fire: true, Aim: math.Atan2(0, bert.me.Body.X)}, 4*time.Second)
		require.Equal(t, []int32{1, 0}, []int32{anna.me.Wins, bert.me.Wins})
		require.Equal(t, []do.ID{landID(), landID()}, []do.ID{anna.me.Location().Parent, bert.me.Location().Parent})

		call(bert, &bert.me.Queue, true)
		w.Advance(25 * time.Second)
		require.Equal(t, bert.me.ID(), carl.me.Opponent, "he has waited long enough")
		carl.logout()
		require.EqualValues(t, 1, bert.me.Wins)
		require.Equal(t, landID(), bert.me.Location().Parent)
	})
}

func TestSlimesComeBackAfterACrashOfTheDaemon(t *testing.T) {
	g := &game{slimes: 20}
	w := otpdtest.New(t, nil, otpdtest.FailOnAdviceOf("0.8.0"))
	w.Start("game", func(ctx context.Context) error { return g.program().Run(ctx, ai.Config{}) })
	for range 2 {
		w.Advance(20 * time.Second)
		slimes := ai.FindAll[SlimeAI](g.repo)
		require.Len(t, slimes, 20)
		for _, s := range slimes {
			require.GreaterOrEqual(t, distance(s.Pos, Spot{}), village-0.01)
			require.Contains(t, []int32{1, 2, 3}, s.Size)
		}
		w.RestartDaemon()
	}
}

// The code in docs/games/recipes.md is that of the example.
func TestRecipesPage(t *testing.T) {
	names, err := filepath.Glob("*.go")
	require.NoError(t, err)
	source := ""
	for _, name := range names {
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		if !strings.HasSuffix(name, "_test.go") {
			source += string(text)
		}
	}
	page, err := os.ReadFile("../../docs/games/recipes.md")
	require.NoError(t, err)
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	require.NotEmpty(t, blocks)
	words := func(s string) string { return strings.Join(strings.Fields(s), " ") }
	for _, b := range blocks {
		for part := range strings.SplitSeq(b[1], "\n\n") {
			require.Contains(t, words(source), words(part))
		}
	}
}

func TestTwoMembersLeaveAPartyAtOnce(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert, cleo := w.join("anna"), w.join("bert"), w.join("cleo")
		call(anna, &anna.me.Invite, bert.me.ID())
		call(anna, &anna.me.Invite, cleo.me.ID())

		w.Kill("bert")
		w.Kill("cleo")
		w.Advance(time.Second)
		require.Empty(t, anna.me.Party)
	})
}
