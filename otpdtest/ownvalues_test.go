package otpdtest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

type Clubhouse struct{ do.Object }

type Member struct {
	do.Object
	Rating int32 `do:"required,broadcast"`
	Played int32 `do:"required,ownrecv"`
	Streak int32 `do:"ram,broadcast,latest"`
}

// MemberCL notes each change of Rating, with the value that Played has then.
type MemberCL struct {
	Member
	heard [][2]int32
}

func (m *MemberCL) OnRating(int32) { m.heard = append(m.heard, [2]int32{m.Rating, m.Played}) }

type MemberOV struct{ Member }

func memberRegistry(t *testing.T) *do.Registry {
	registry := do.NewRegistry()
	require.NoError(t, registry.Class(Clubhouse{}))
	require.NoError(t, registry.Class(Member{}))
	require.NoError(t, registry.Behave(func() *MemberCL { return &MemberCL{} }))
	require.NoError(t, registry.Behave(func() *MemberOV { return &MemberOV{} }))
	return registry
}

func TestOwnerHearsEachChangeOnceWhileItsViewComesAndGoes(t *testing.T) {
	for seed := range uint64(5) {
		w := New(t, memberRegistry(t), Shards(3), Seed(seed))
		game := w.AI("game")
		c := w.Client("flippy", w.LetIn)

		club, member := &Clubhouse{}, &Member{}
		w.Do(game, func(context.Context) error { return game.CreateAs(club, ai.Place{Partition: 1}) })
		w.Do(game, func(context.Context) error {
			return game.CreateAs(member, ai.Place{Partition: 2, Owner: c.Session().Channel()})
		})
		w.SetLink("flippy", Link{RoundTrip: 30 * time.Millisecond, Jitter: 20 * time.Millisecond, Loss: 0.1})

		var want [][2]int32
		places := []do.Location{{}, {Parent: club.ID(), Zone: 1}, {Parent: club.ID(), Zone: 2}}
		matches := game.Every(7*time.Millisecond, func(context.Context) error {
			m := ai.Find[Member](game, member.ID())
			m.Rating++
			m.Played++
			m.Streak++
			want = append(want, [2]int32{m.Rating, m.Played})
			return m.Move(places[m.Rating/10%3])
		})

		for range 20 {
			w.Do(c, func(ctx context.Context) error {
				interest, err := c.AddInterest(club.ID(), 1)
				if err != nil {
					return err
				}
				if err := c.Sleep(ctx, 50*time.Millisecond); err != nil {
					return err
				}
				return interest.Remove()
			})
			w.Advance(40 * time.Millisecond)
		}
		w.Do(game, func(context.Context) error { game.Stop(matches); return nil })
		w.Advance(2 * time.Second)

		w.Do(c, func(context.Context) error {
			me, view := client.Find[MemberCL](c, member.ID()), client.FindOwner[MemberOV](c, member.ID())
			require.Greater(t, len(want), 200)
			require.Equal(t, want, me.heard)
			require.Equal(t, member.Streak, me.Streak)
			require.Equal(t, member.Rating, view.Rating)
			return nil
		})
	}
}

func TestAIThatOnlyOwnsAnObjectHasItsBroadcastValues(t *testing.T) {
	w := New(t, memberRegistry(t))
	game, league := w.AI("game"), w.AI("league")

	member := &Member{}
	w.Do(game, func(context.Context) error { return game.CreateAs(member, ai.Place{Owner: league.Channel()}) })
	w.Do(game, func(context.Context) error {
		ai.Find[Member](game, member.ID()).Rating = 1516
		return nil
	})

	w.Do(league, func(context.Context) error {
		ai.Find[Member](league, member.ID()).Rating++
		return nil
	})
	require.EqualValues(t, 1517, member.Rating)
}
