package main

import (
	"context"
	"math"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
)

func TestARushFillsEachDistrictToItsLimit(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		var crowd []*player
		for i := range 6 {
			crowd = append(crowd, w.login("player"+strconv.Itoa(i), ""))
		}
		for _, p := range crowd {
			begin(p, &p.gate.Enter, none{})
		}
		w.Advance(3 * time.Second)
		for _, id := range districts {
			pair := ai.In[Avatar](w.game.repo, id)
			require.Len(t, pair, 2)
			require.Greater(t, distance(pair[0], pair[1]), 2.0)
		}

		late := w.login("late", "")
		refused(late, &late.gate.Enter, none{}, "the town is full")

		// A player who goes home makes room, and then cannot come back.
		first := crowd[0].enter()
		call(first, &first.avatar.Visit, first.id())
		late.enter()
		refused(first, &first.avatar.GoOut, none{}, "the town is full")
		require.Equal(t, "indoors", first.profile.Status)
		require.True(t, first.avatar.Body.Indoors)
	})
}

func distance(a, b *Avatar) float64 {
	return math.Hypot(float64(a.Body.X-b.Body.X), float64(a.Body.Y-b.Body.Y))
}

func TestGoingOutOverflowsIntoTheNextDistrict(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		call(anna, &anna.avatar.Visit, anna.id())
		require.Equal(t, districts[0], w.join("cleo").avatar.Location().Parent)

		call(anna, &anna.avatar.GoOut, none{})
		require.Equal(t, districts[1], anna.avatar.Location().Parent)
		require.Equal(t, "in town", bert.statusOf(anna))
	})
}

func TestFurnitureOutlastsUnloadingAndACrash(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		lamp := Placement{anna.buy("lamp"), Tile{3, 4}}
		call(anna, &anna.avatar.Visit, anna.id())
		id := call(anna, &anna.avatar.Furnish, lamp)
		require.Empty(t, bert.furniture())

		anna.logout()
		w.Advance(25 * time.Second)
		require.Empty(t, ai.FindAll[House](w.game.repo))
		call(bert, &bert.avatar.Visit, anna.id())
		require.Len(t, bert.furniture(), 1)
		require.Equal(t, lamp.Tile, bert.furniture()[0].Tile)

		bert.logout()
		w.crash()
		anna = anna.back()
		require.EqualValues(t, startingCoins-10, anna.avatar.Coins)
		call(anna, &anna.avatar.Visit, anna.id())
		call(anna, &anna.avatar.PickUp, id)
		refused(anna, &anna.avatar.PickUp, id, "not your furniture")
		call(anna, &anna.avatar.Sell, lamp.Number)
		require.EqualValues(t, startingCoins, anna.avatar.Coins)
		require.Empty(t, anna.furniture())
	})
}

func TestOnlyFriendsVisitAndOnlyTheOwnerFurnishes(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		cleo := w.join("cleo")
		refused(cleo, &cleo.avatar.Visit, anna.id(), "only friends")

		begin(anna, &anna.avatar.Visit, anna.id())
		begin(bert, &bert.avatar.Visit, anna.id())
		w.Advance(2 * time.Second)
		require.Greater(t, distance(anna.avatar, bert.avatar), 2.0)

		chair := Placement{Number: anna.buy("chair")}
		call(anna, &anna.avatar.Furnish, chair)
		refused(anna, &anna.avatar.Furnish, chair, "not in your bag")
		refused(anna, &anna.avatar.Furnish, Placement{Number: anna.buy("fern")}, "stands there already")
		refused(anna, &anna.avatar.Furnish, Placement{anna.buy("cap"), Tile{1, 1}}, "on your head")
		require.Len(t, anna.avatar.Bag, 2)
		require.Len(t, bert.furniture(), 1)

		id := bert.furniture()[0].ID()
		refused(bert, &bert.avatar.Furnish, chair, "not at home")
		refused(bert, &bert.avatar.PickUp, id, "not your furniture")
		call(bert, &bert.avatar.Visit, bert.id())
		refused(bert, &bert.avatar.PickUp, id, "not your furniture")
	})
}

func TestADeletedAccountTakesItsHouseAlong(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		call(anna, &anna.avatar.Visit, anna.id())
		call(anna, &anna.avatar.Furnish, Placement{Number: anna.buy("table")})
		account := ai.Find[Profile](w.game.repo, anna.id()).Account
		anna.logout()
		w.Advance(20 * time.Second)

		a, err := ai.UberDOG[auth.Auth](w.game.repo, auth.ID())
		require.NoError(t, err)
		_, err = otpdtest.Call(w.game.repo, &a.DeleteAccount, account)
		require.NoError(t, err)
		require.Equal(t, 1, rowsOf[House](w))
		require.Zero(t, rowsOf[Furniture](w))

		call(bert, &bert.profile.Unfriend, anna.id())
		require.Empty(t, bert.profile.Friends)
	})
}

func rowsOf[T any](w *world) (count int) {
	w.Do(w.game.repo, func(ctx context.Context) (err error) {
		count, err = ai.Count[T](ctx, w.game.repo)
		return err
	})
	return count
}

func TestPlayersBecomeFriendsWithoutMeeting(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("anna"), w.join("bert")
		bert.logout()
		refused(anna, &anna.profile.Befriend, anna.id(), "that is you")
		call(anna, &anna.profile.Befriend, bert.id())
		refused(anna, &anna.profile.Befriend, bert.id(), "asked already")
		anna.logout()

		bert = bert.back()
		require.Equal(t, []do.ID{anna.id()}, bert.profile.Requests)
		require.Equal(t, []Person{anna.profile.person()}, call(bert, &bert.profile.Names, none{}))
		call(bert, &bert.profile.Befriend, anna.id())
		require.Empty(t, bert.profile.Requests)
		require.Equal(t, "offline", bert.statusOf(anna))

		anna = anna.back()
		require.Equal(t, "in town", anna.statusOf(bert))
		require.Equal(t, "in town", bert.statusOf(anna))
		call(anna, &anna.avatar.Visit, anna.id())
		require.Equal(t, "indoors", bert.statusOf(anna))
		anna.logout()
		require.Equal(t, "offline", bert.statusOf(anna))

		call(bert, &bert.profile.Unfriend, anna.id())
		call(bert, &bert.profile.Unfriend, anna.id())
		require.Empty(t, anna.back().profile.Friends)
		require.Equal(t, "offline", bert.statusOf(anna), "only friends see the status")
	})
}

func TestRequestsThatCrossMakeAFriendship(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.join("anna"), w.join("bert")
		w.SetLink("anna", otpdtest.Link{})
		w.SetLink("bert", otpdtest.Link{})

		begin(anna, &anna.profile.Befriend, bert.id())
		begin(bert, &bert.profile.Befriend, anna.id())
		w.Advance(5 * time.Second)

		require.Equal(t, []do.ID{bert.id()}, anna.profile.Friends)
		require.Equal(t, []do.ID{anna.id()}, bert.profile.Friends)
		require.Empty(t, anna.profile.Requests)
		require.Empty(t, bert.profile.Requests)
	})
}

func TestWhispersSurviveLogoutsAndACrash(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		var sent []Line
		next := func() Draft {
			line := Line{Number: uint32(len(sent) + 1), From: anna.profile.person(), Text: strconv.Itoa(len(sent))}
			sent = append(sent, line)
			return Draft{To: bert.id(), Text: line.Text}
		}

		// Each logout comes at a later point of a whisper's way.
		for delay := time.Duration(0); delay < 400*time.Millisecond; delay += 10 * time.Millisecond {
			begin(anna, &anna.profile.Whisper, next())
			w.Advance(delay)
			bert.logout()
			bert = bert.back()
		}
		require.Equal(t, sent, bert.profile.Inbox)

		// The daemon dies as soon as the sender has the answer.
		bert.logout()
		w.SetLink("anna", otpdtest.Link{})
		_, err := otpdtest.Call(anna, &anna.profile.Whisper, next())
		require.NoError(t, err)
		w.Kill("anna")
		w.crash()
		bert = bert.back()
		require.Equal(t, sent, bert.profile.Inbox)

		for range 2 {
			call(bert, &bert.profile.MarkRead, 5)
			require.Equal(t, sent[5:], bert.profile.Inbox)
		}
	})
}

func TestWhispersOfStrangersAndToAFullInboxAreRefused(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		anna, bert := w.friends()
		cleo := w.join("cleo")
		hello := Draft{To: bert.id(), Text: "hello"}
		refused(cleo, &cleo.profile.Whisper, hello, "only to friends")

		for range maxUnread {
			call(anna, &anna.profile.Whisper, hello)
		}
		refused(anna, &anna.profile.Whisper, hello, "inbox is full")
		require.Len(t, bert.profile.Inbox, maxUnread)
	})
}
