package otpdtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// The classes of docs/games/access.md.

type Hero struct {
	do.Object `do:"aimove"`
	Name      string  `do:"required,broadcast"`
	Party     []do.ID `do:"required,ownrecv,watch"`
}

type Dungeon struct {
	do.Object `do:"private,autodelete=5s"`
}

// dungeonWorld has Ann and Bob in the yard, each with a hero that the client follows.
type dungeonWorld struct {
	*World
	game     *ai.Repository
	heroes   []*Hero
	ann, bob *client.Repository
}

func newDungeonWorld(t *testing.T, options ...Option) *dungeonWorld {
	r := registry(t)
	require.NoError(t, errors.Join(r.Class(Hero{}), r.Class(Dungeon{})))
	w := &dungeonWorld{World: New(t, r, options...)}
	w.game = w.AI("game", kennel)
	play := func(name string) *client.Repository {
		c, h := w.Client(name, climb), do.New[Hero]()
		h.Name, w.heroes = name, append(w.heroes, h)
		w.Do(w.game, func(ctx context.Context) error {
			return w.game.CreateWait(ctx, h, ai.Place{At: yard(), Owner: do.Session(c.Session().ID), Partition: do.Partition(1 + len(w.heroes))})
		})
		w.Do(c, func(ctx context.Context) error {
			view, err := c.Follow(&client.Find[Hero](c, h.ID()).Object, 0)
			if err != nil {
				return err
			}
			return view.Wait(ctx)
		})
		return c
	}
	w.ann, w.bob = play("ann"), play("bob")
	return w
}

// descend makes a dungeon, and moves Ann's hero there in the same handler.
func (w *dungeonWorld) descend() do.Location {
	var in do.Location
	w.Do(w.game, func(context.Context) error {
		d := do.New[Dungeon]()
		if err := w.game.CreateAs(d, ai.Place{Partition: 1}); err != nil {
			return err
		}
		in = do.Location{Parent: d.ID(), Zone: 1}
		return w.heroes[0].Move(in)
	})
	w.Settle()
	return in
}

func TestDungeonIsPrivateAndGoesAfterItsLastPlayer(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newDungeonWorld(t, shards)
		ann, bob := w.heroes[0], w.heroes[1]
		in := w.descend()
		require.Nil(t, client.Find[Hero](w.bob, ann.ID()))
		w.Do(w.bob, func(ctx context.Context) error {
			view, err := w.bob.AddInterest(in.Parent, in.Zone)
			require.NoError(t, err)
			require.ErrorIs(t, view.Wait(ctx), client.CodeDenied)
			return nil
		})

		w.Do(w.game, func(context.Context) error { bob.Party = []do.ID{ann.ID()}; return bob.Save() })
		w.Advance(time.Minute)
		require.Equal(t, in, client.Find[Hero](w.bob, ann.ID()).Location(), "a party frame")

		w.Do(w.game, func(context.Context) error { return ann.Move(yard()) })
		w.Advance(4900 * time.Millisecond)
		require.NotNil(t, ai.Find[Dungeon](w.game, in.Parent))
		w.Advance(3100 * time.Millisecond) // an idle world ticks once a second
		require.Nil(t, ai.Find[Dungeon](w.game, in.Parent))
		require.Equal(t, yard(), client.Find[Hero](w.bob, ann.ID()).Location())
	})
}

// Ann's hero comes back at about the moment of the deletion. Either it keeps the dungeon, or it stays in the yard.
func TestNobodyIsDeletedWithADungeon(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newDungeonWorld(t, shards)
		w.SetLink("game", Link{RoundTrip: 30 * time.Millisecond})
		ann, kept, missed := w.heroes[0], 0, 0
		for away := 4800 * time.Millisecond; away < 8200*time.Millisecond; away += 200 * time.Millisecond {
			in := w.descend()
			w.Do(w.game, func(context.Context) error { return ann.Move(yard()) })
			w.Advance(away)
			var refusal error
			require.NoError(t, w.game.DoThen(context.Background(), func(context.Context) error { return ann.Move(in) }, func(err error) { refusal = err }))
			w.Advance(10 * time.Second)
			at := client.Find[Hero](w.ann, ann.ID()).Location()
			if ai.Find[Dungeon](w.game, in.Parent) != nil {
				kept++
				require.Equal(t, in, at)
			} else {
				missed++
				require.ErrorIs(t, refusal, ai.CodeGone)
				require.Equal(t, yard(), at)
			}
		}
		require.NotZero(t, kept)
		require.NotZero(t, missed)
	})
}
