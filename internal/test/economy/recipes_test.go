package economy

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// soon is how long a message may take that nothing holds up.
const soon = 100 * time.Millisecond

func TestSwordArrivesOnTimeWhereverTheHeroIs(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		stays, leaves, travels := w.online(East), w.online(East), w.online(East)
		for _, h := range []*HeroAI{stays, leaves, travels} {
			call(w, h, &h.Craft, none{})
		}
		w.logOut(leaves.ID())
		w.online(West)
		w.Do(w.east, func(context.Context) error { return travels.Move(do.Location{Parent: West, Zone: 1}) })

		w.Advance(craftTime - time.Second)
		require.Len(t, w.messages(), 3)
		w.Advance(time.Second + soon)
		require.Empty(t, w.messages())
		for _, h := range []*HeroAI{stays, leaves, travels} {
			require.Equal(t, Goods{"ore": 99, "herb": 1, "sword": 1}, w.hero(h.ID()).Bag)
		}
		require.EqualValues(t, 1, stays.Bag["sword"])
		require.EqualValues(t, 1, ai.Find[Hero](w.west, travels.ID()).Bag["sword"])
	})
}

func TestPotionIsBrewedOrAborted(t *testing.T) {
	for early := -6 * time.Millisecond; early <= 12*time.Millisecond; early += 3 * time.Millisecond {
		everyWay(t, nil, func(t *testing.T, w *world) {
			h := w.online(East)
			call(w, h, &h.Brew, none{})
			due := w.messages()[0].Due
			w.SetDatabaseLink(otpdtest.Link{RoundTrip: 2 * time.Millisecond})
			w.Advance(due.Sub(w.Now()) - early)
			_, err := otpdtest.Call(w.east, &h.Abort, none{})

			w.Advance(5 * time.Second)
			require.Empty(t, w.messages())
			require.Equal(t, err == nil, h.Bag["herb"] == 1, "%v", err)
			require.EqualValues(t, 1, h.Bag["herb"]+h.Bag["potion"])
			if early > 6*time.Millisecond {
				require.NoError(t, err)
			}
		})
	}
}

func TestParcelArrivesOrComesBack(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		from, abroad, offline := w.online(East), w.online(West), w.newHero()
		for _, to := range []do.ID{abroad.ID(), offline} {
			call(w, from, &from.Give, Parcel{To: to, Text: "for you", Goods: Amount{"ore", 30}})
			call(w, from, &from.Give, Parcel{To: to, Text: "too much", Goods: Amount{"ore", 30}})
			w.Advance(soon)
			require.EqualValues(t, 130, w.hero(to).Bag["ore"])
		}
		require.EqualValues(t, 40, from.Bag["ore"])

		_, err := otpdtest.Call(w.east, &from.Give, Parcel{To: offline, Goods: Amount{"ore", 41}})
		require.ErrorContains(t, err, "not have that much")
		_, err = otpdtest.Call(w.east, &from.Give, Parcel{To: do.NewID(1, 2, 3), Goods: Amount{"ore", 1}})
		require.Error(t, err)
		require.Empty(t, w.messages())
		require.EqualValues(t, 40, from.Bag["ore"])
	})
}

func TestOwnerHearsTheWhisper(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		from, to := w.online(East), w.online(West)
		w.Do(w.tool, func(ctx context.Context) error { return w.tool.SetOwner(ctx, to.ID(), w.tool.Channel()) })
		call(w, from, &from.Give, Parcel{To: to.ID(), Text: "for you", Goods: Amount{"ore", 1}})
		w.Advance(soon)
		require.Contains(t, w.Saw("tool"), `Told "for you"`)
	})
}

func TestRentIsPaidUntilTheEviction(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		tenant := w.online(West)
		house := call(w, tenant, &tenant.Build, 60)
		w.logOut(tenant.ID())

		w.Advance(2*rentPeriod + soon)
		require.EqualValues(t, 200, w.hero(tenant.ID()).Gold)
		require.Nil(t, ai.Find[House](w.west, house), "its zone sleeps")

		w.Advance(rentPeriod + soon)
		require.EqualValues(t, 100, w.hero(tenant.ID()).Bag["ore"])
		require.Empty(t, w.messages())
		err := w.tool.DoWait(t.Context(), func(ctx context.Context) error {
			_, err := ai.Load[House](ctx, w.tool, house)
			return err
		})
		require.ErrorIs(t, err, ai.CodeNoObject)
	})
}

// withPoints inserts heroes who have 0 to n-1 points.
func (w *world) withPoints(n int) (ids []do.ID) {
	w.Do(w.tool, func(context.Context) error {
		for i := range n {
			id, err := ai.Insert(w.tool, &Hero{Points: int32(i), Gold: 1000, Bag: Goods{"ore": 100}})
			if err != nil {
				return err
			}
			ids = append(ids, id)
		}
		return nil
	})
	return ids
}

func (w *world) endSeason(in time.Duration) {
	w.Do(w.tool, func(context.Context) error {
		_, err := ai.To[Town](w.tool, TownID).EndSeason.SendAt(w.Now().Add(in), none{})
		return err
	})
}

func TestSeasonEndsOnce(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		ids := w.withPoints(150)
		w.logIn(ids[3], West)
		w.endSeason(0)
		w.Advance(time.Second)

		for i, id := range ids {
			h := w.hero(id)
			require.Zero(t, h.Points)
			require.EqualValues(t, i, h.Bag["medal"])
			require.EqualValues(t, i/149, h.Bag["crown"])
		}
		require.Empty(t, w.messages())
	})
}

func TestFeeComesBackWithoutAnAnswer(t *testing.T) {
	everyWay(t, nil, func(t *testing.T, w *world) {
		h := w.online(East)
		h.Oracle = func(string) (string, error) { return "yes", nil }
		require.Equal(t, "yes", call(w, h, &h.Ask, "will it rain"))
		require.Empty(t, w.messages())

		h.Oracle = func(string) (string, error) { return "", errors.New("no oracle") }
		_, err := otpdtest.Call(w.east, &h.Ask, "will it snow")
		require.ErrorContains(t, err, "no oracle")
		require.EqualValues(t, 980, h.Gold)

		h.Oracle = func(string) (string, error) {
			return "too late", w.tool.Do(func(ctx context.Context) error { return w.tool.Unload(ctx, h.ID()) })
		}
		w.SetLink("east", otpdtest.Link{RoundTrip: 40 * time.Millisecond})
		_, err = otpdtest.Call(w.east, &h.Ask, "will I stay")
		require.Error(t, err)

		w.Advance(31 * time.Second)
		require.EqualValues(t, 990, w.hero(h.ID()).Gold)
	})
}

// Four recipes are under way while something fails. Whatever is answered or not, no goods are lost or doubled.
func TestRecipesHoldThroughFailures(t *testing.T) {
	hazards := map[string]func(w *world, heroes []*HeroAI){
		"logout": func(w *world, heroes []*HeroAI) { w.logOut(heroes[0].ID()); w.logOut(heroes[1].ID()) },
		"east":   func(w *world, _ []*HeroAI) { w.Kill("east"); w.Advance(time.Second); w.start(East) },
		"west":   func(w *world, _ []*HeroAI) { w.Kill("west"); w.Advance(time.Second); w.start(West) },
		"daemon": func(w *world, _ []*HeroAI) { w.RestartDaemon() },
		"stalled": func(w *world, _ []*HeroAI) {
			w.SetDatabaseLink(otpdtest.Link{Loss: 1})
			w.Advance(40 * time.Second)
		},
		"travel": func(w *world, heroes []*HeroAI) {
			_ = w.west.Do(func(context.Context) error { return heroes[1].Move(do.Location{Parent: East, Zone: 2}) })
		},
	}
	for name, hazard := range hazards {
		for step := range 8 {
			t.Run(fmt.Sprint(name, step), func(t *testing.T) {
				options := []otpdtest.Option{otpdtest.Seed(uint64(step)), otpdtest.Shards(1 + step%3)}
				if step%4 != 0 {
					options = append(options, otpdtest.DeliverInMemory())
				}
				w := newWorld(t, nil, options...)
				playThrough(w, time.Duration(step)*7*time.Millisecond, hazard)
			})
		}
	}
}

func playThrough(w *world, at time.Duration, hazard func(*world, []*HeroAI)) {
	ids := w.withPoints(6)
	heroes := []*HeroAI{w.logIn(ids[0], East), w.logIn(ids[1], West), w.logIn(ids[2], West)}
	for _, g := range w.games {
		g.CraftTime, g.RentPeriod = 2*time.Second, 2*time.Second
	}
	for i, h := range heroes {
		call(w, h, &h.Craft, none{})
		call(w, h, &h.Build, 10)
		call(w, h, &h.Give, Parcel{To: ids[i+1], Goods: Amount{"ore", 5}})
	}
	w.endSeason(2 * time.Second)
	w.logOut(ids[2])
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 4 * time.Millisecond})
	w.Advance(2*time.Second - 10*time.Millisecond)
	for i, h := range heroes[:2] {
		_ = h.repo.Do(func(ctx context.Context) error {
			_, _ = h.Give.Call(ctx, Parcel{To: ids[1-i], Goods: Amount{"ore", 7}})
			return nil
		})
	}

	w.Advance(at)
	hazard(w, heroes)
	w.SetDatabaseLink(otpdtest.Link{})
	w.Advance(3 * rentPeriod)

	require.Empty(w.t, w.messages())
	sum := Goods{}
	for i, id := range ids {
		h := w.hero(id)
		for item, count := range h.Bag {
			sum[item] += count
		}
		require.EqualValues(w.t, i, h.Bag["medal"])
		if i < len(heroes) {
			require.EqualValues(w.t, 200, h.Gold)
		}
	}
	require.Equal(w.t, Goods{"ore": 597, "sword": 3, "medal": 15, "crown": 1}, sum)
}
