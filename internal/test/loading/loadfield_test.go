package loading

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

func TestClanStaysLoadedWhileAMemberIsOnline(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		for _, id := range []do.ID{w.storedClan(), w.insert(&Hall{}), w.insert(&Ledger{})} {
			anna, bert := w.insert(&Member{Clan: id}), w.insert(&Member{Allies: []do.ID{id}})

			w.login("anna", w.game, anna)
			w.staysLoaded(w.game, id)

			w.login("bert", w.game, bert)
			w.logout("anna", anna)
			w.staysLoaded(w.game, id)

			w.logout("bert", bert)
			w.Advance(unused)
			require.False(t, w.isActive(id))
		}
	})
}

func TestMemberInAnotherProcessKeepsTheClan(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id, north, south := w.storedClan(), w.AI("north"), w.AI("south")
		anna, bert := w.insert(&Member{Clan: id}), w.insert(&Member{Clan: id})
		w.login("anna", north, anna)
		c := w.login("bert", south, bert)

		w.logout("anna", anna)
		w.staysLoaded(north, id)

		w.Kill("north")
		w.Advance(6 * time.Second)
		require.NotNil(t, client.Find[Clan](c, id), "the process of the last member loads it again")
		w.staysLoaded(south, id)

		w.Kill("south")
		w.Advance(unused)
		require.False(t, w.isActive(id))
	})
}

func TestLoadFieldFollowsItsValue(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		first, founded, anna := w.storedClan(), &ClanAI{}, w.insert(&Member{})
		c := w.login("anna", w.game, anna)

		w.Do(w.game, func(context.Context) error { ai.Find[Member](w.game, anna).Clan = first; return nil })
		w.Advance(100 * time.Millisecond)
		require.NotNil(t, client.Find[Clan](c, first))

		w.Do(w.game, func(context.Context) error {
			err := w.game.Create(founded, do.Location{})
			ai.Find[Member](w.game, anna).Clan = founded.ID()
			return err
		})
		w.Advance(100 * time.Millisecond)
		w.logout("anna", anna) // before any round

		w.Advance(unused)
		require.False(t, w.isActive(first))
		require.False(t, w.isActive(founded.ID()))
	})
}

func TestClanMayEndWhileItIsBeingLoaded(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna := w.insert(&Member{})
		w.login("anna", w.game, anna)
		w.SetLink("game", otpdtest.Link{RoundTrip: 10 * time.Millisecond})

		for ms := range 30 {
			clan := &ClanAI{}
			w.game.After(0, func(context.Context) error {
				err := w.game.Create(clan, do.Location{})
				ai.Find[Member](w.game, anna).Clan = clan.ID()
				return err
			})
			w.game.After(time.Duration(1+ms)*time.Millisecond, func(context.Context) error { return clan.Delete() })
			w.Advance(15 * time.Second) // a line in the log fails the test
			require.Empty(t, ai.FindAll[Clan](w.game))
		}
	})
}

func TestOnlyAPlayersObjectLoadsOthers(t *testing.T) {
	w := newWorld(t)
	id := w.storedClan()
	mount := w.insert(&Mount{Stable: id})
	w.Do(w.game, func(ctx context.Context) error { _, err := w.game.Activate(ctx, mount, ai.Place{}); return err })
	w.Advance(unused)
	require.False(t, w.isActive(id))

	c := w.Client("anna", w.LetIn)
	w.Do(w.game, func(ctx context.Context) error { return w.game.SetOwner(ctx, mount, c.Session().Channel()) })
	w.Advance(100 * time.Millisecond)
	require.NotNil(t, client.Find[Clan](c, id))
}

func TestLoadFieldWorksIfAnotherProcessGivesTheMemberItsOwner(t *testing.T) {
	w := newWorld(t)
	id, north, c := w.storedClan(), w.AI("north"), w.Client("anna", w.LetIn)
	anna := w.insert(&Member{Clan: id})

	w.Do(w.game, func(ctx context.Context) error {
		if _, err := w.game.Activate(ctx, anna, ai.Place{AI: north.Channel()}); err != nil {
			return err
		}
		return w.game.SetOwner(ctx, anna, c.Session().Channel())
	})
	w.Advance(100 * time.Millisecond)
	require.NotNil(t, client.Find[Clan](c, id))
}

func TestClanGoesToTheProcessThatRunsItsMember(t *testing.T) {
	w := newWorld(t)
	id, north := w.storedClan(), w.AI("north")
	w.SetLink("north", otpdtest.Link{RoundTrip: 100 * time.Millisecond})
	anna := w.insert(&Member{Clan: id})

	w.Do(w.game, func(ctx context.Context) error { // this process owns the member, and so knows its clan first
		_, err := w.game.Activate(ctx, anna, ai.Place{AI: north.Channel()})
		return err
	})
	w.Advance(time.Second)
	require.NotNil(t, ai.Find[Clan](north, id))
}

func TestPlainWatchLoadsNothing(t *testing.T) {
	w := newWorld(t)
	id := w.storedClan()
	w.login("anna", w.game, w.insert(&Member{Friends: []do.ID{id}}))

	w.Advance(unused)
	require.False(t, w.isActive(id))
}

func TestLoadFieldLeavesAnOfflinePlayerAlone(t *testing.T) {
	w := newWorld(t)
	bert := w.insert(&Member{Account: do.NewID(1, 1, 1)})

	w.Expect("for Member.Allies")
	w.login("anna", w.game, w.insert(&Member{Allies: []do.ID{bert, do.NewID(1, 2, 3)}}))
	w.Advance(5 * time.Minute)
	require.False(t, w.isActive(bert))
}

func TestLoadFieldFindsARowThatComesLater(t *testing.T) {
	w := newWorld(t)
	id := do.NewID(1, 2, 3)
	w.login("anna", w.game, w.insert(&Member{Clan: id}))
	w.Advance(10 * time.Minute)

	w.Do(w.game, func(context.Context) error { _, err := ai.InsertAs(w.game, &Ledger{}, id); return err })
	w.Advance(70 * time.Second)
	require.True(t, w.isActive(id))
}

func TestMessageReachesAClanWhetherOrNotItIsLoaded(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id, paid := w.storedClan(), 0
		anna := w.insert(&Member{Clan: id})
		pay := func() {
			for range 40 {
				w.Do(w.game, func(context.Context) error { return ai.To[Clan](w.game, id).Pay.Send(struct{}{}) })
				w.Advance(700 * time.Millisecond)
				paid++
			}
		}

		pay()
		w.login("anna", w.game, anna)
		pay()
		w.logout("anna", anna)
		pay()

		clan, err := open[Clan](w, w.game, id)
		require.NoError(t, err)
		require.EqualValues(t, paid, clan.Gold)
	})
}

func (w *world) hasRow(id do.ID) bool {
	err := w.try(w.game, func(ctx context.Context) error { _, err := ai.Load[Clan](ctx, w.game, id); return err })
	return !errors.Is(err, ai.CodeNoObject)
}

func TestMessageLoadsAClanIfItsRowIsNotEnough(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id := w.storedClan() // its banners cannot be deleted from the row
		w.Do(w.game, func(context.Context) error { return ai.To[Clan](w.game, id).Disband.Send(struct{}{}) })
		w.Advance(5 * time.Second)
		require.False(t, w.hasRow(id))
	})
}

func TestMessageDeletesAClanThatIsBeingOpened(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		for ms := range 30 {
			id := w.insert(&ClanAI{})
			w.game.After(0, func(context.Context) error { return ai.To[Clan](w.game, id).Disband.Send(struct{}{}) })
			w.game.After(time.Duration(ms)*time.Millisecond/2, func(ctx context.Context) error {
				_, _ = ai.Open[Clan](ctx, w.game, id)
				return nil
			})
			w.Advance(15 * time.Second) // a line in the log fails the test
			require.False(t, w.hasRow(id))
		}
	})
}

func TestLoadNeedsWatchAndIsInNoSchema(t *testing.T) {
	type Plain struct {
		do.Object
		Clan do.ID `do:"required,ownrecv,load"`
	}
	require.ErrorContains(t, do.NewRegistry().Class(Plain{}), "load needs watch")

	r := do.NewRegistry()
	require.NoError(t, r.Class(Member{}))
	require.NotContains(t, string(r.Schema().Text()), "load")
}

func TestLoadFieldLeavesAChildToItsParent(t *testing.T) {
	w := newWorld(t)
	clan := w.storedClan()
	var banner do.ID
	w.Do(w.game, func(ctx context.Context) error {
		rows, err := ai.Select[Banner](ctx, w.game, ai.Order{}, nil, 1)
		banner = rows[0].ID
		return err
	})

	w.Expect("is loaded with that")
	w.login("anna", w.game, w.insert(&Member{Clan: banner}))
	require.False(t, w.isActive(clan))
}
