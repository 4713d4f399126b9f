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

// Resident has a row, and carries things in its auto zone.
type Resident struct {
	do.Object `do:"aimove"`
	Friends   []do.ID   `do:"required,db,ownrecv,watch"`
	Carries   []do.Zone `do:"required,db,broadcast,auto"`
}

// House is an instance with a row, so it comes back with the same id.
type House struct {
	do.Object `do:"private,autodelete=1s"`
	Name      string `do:"required,db,broadcast"`
}

type Lantern struct {
	do.Object
	Lit bool `do:"required,broadcast"`
}

type village struct {
	*World
	game            *ai.Repository
	ann, bob, house do.ID
}

func newVillage(t *testing.T, options ...Option) *village {
	r := registry(t)
	require.NoError(t, errors.Join(r.Class(Resident{}), r.Class(House{}), r.Class(Lantern{})))
	w := &village{World: New(t, r, options...)}
	w.game = w.AI("game", kennel)
	w.Do(w.game, func(ctx context.Context) error {
		var errs [3]error
		w.house, errs[0] = w.game.CreateStored(ctx, do.New[House](), ai.Place{Partition: 1})
		w.bob, errs[1] = w.game.CreateStored(ctx, &Resident{Carries: []do.Zone{5}}, ai.Place{Partition: 2})
		w.ann, errs[2] = w.game.CreateStored(ctx, &Resident{Friends: []do.ID{w.bob}}, ai.Place{Partition: 3})
		return errors.Join(errs[:]...)
	})
	return w
}

// enter activates a resident for a client.
func (w *village) enter(ctx context.Context, c *client.Repository, id do.ID, at do.Location) error {
	_, err := ai.Activate[Resident](ctx, w.game, id, ai.Place{At: at, Owner: c.Session().Channel()})
	return err
}

// login connects a client whose resident ends with the session.
func (w *village) login(name string, id do.ID, at do.Location) *client.Repository {
	c := w.Client(name, climb)
	w.Do(w.game, func(ctx context.Context) error {
		return errors.Join(w.enter(ctx, c, id, at), w.game.Session(c.Session().Channel()).AddObject(ctx, id))
	})
	w.Settle()
	return c
}

func (w *village) openHouse() do.Location {
	w.Do(w.game, func(ctx context.Context) error {
		_, err := ai.Activate[House](ctx, w.game, w.house, ai.Place{})
		return err
	})
	return do.Location{Parent: w.house, Zone: 1}
}

func (w *village) lantern(at do.Location) *Lantern {
	l := do.New[Lantern]()
	w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, l, ai.Place{At: at, Partition: 4}) })
	w.Settle()
	return l
}

func TestWatchedObjectShowsItsAutoZones(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newVillage(t, shards)
		in := w.openHouse()
		w.login("bob", w.bob, in)
		carried, hidden, standing := w.lantern(do.Location{Parent: w.bob, Zone: 5}), w.lantern(do.Location{Parent: w.bob, Zone: 6}), w.lantern(in)
		ann := w.login("ann", w.ann, yard())
		sees := func(want ...*Lantern) {
			t.Helper()
			w.Advance(100 * time.Millisecond)
			require.Len(t, client.FindAll[Lantern](ann), len(want))
			for _, l := range want {
				require.Equal(t, l.Lit, client.Find[Lantern](ann, l.ID()).Lit)
			}
		}
		change := func(id do.ID, f func(r *Resident) error) {
			w.Do(w.game, func(context.Context) error { return f(ai.Find[Resident](w.game, id)) })
		}
		sees(carried)
		require.Nil(t, client.Find[Lantern](ann, standing.ID()), "the house is private")

		change(w.bob, func(r *Resident) error { ai.Find[Lantern](w.game, carried.ID()).Lit = true; return r.Move(yard()) })
		sees(carried)
		change(w.bob, func(r *Resident) error { r.Carries = []do.Zone{6}; return nil })
		sees(hidden)
		change(w.ann, func(r *Resident) error { r.Friends = nil; return nil })
		sees()
		change(w.ann, func(r *Resident) error { r.Friends = []do.ID{w.bob, hidden.ID()}; return nil })
		sees(hidden)
		change(w.ann, func(r *Resident) error { r.Friends = []do.ID{hidden.ID()}; return nil })
		sees(hidden)
		change(w.ann, func(r *Resident) error { r.Friends = []do.ID{w.bob}; return nil })
		sees(hidden)

		w.Kill("bob")
		sees()
		w.login("bob", w.bob, yard())
		sees(w.lantern(do.Location{Parent: w.bob, Zone: 6}))
	})
}

func TestStoredWatchListSurvivesALogout(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newVillage(t, shards)
		w.login("ann", w.ann, yard())
		bob := w.login("bob", w.bob, w.openHouse())
		w.Do(w.game, func(context.Context) error { ai.Find[Resident](w.game, w.bob).Friends = []do.ID{w.ann}; return nil })
		w.Settle()
		require.NotNil(t, client.Find[Resident](bob, w.ann), "she was online before he added her")
		for range 2 {
			w.Kill("bob")
			bob = w.login("bob", w.bob, yard())
			require.NotNil(t, client.Find[Resident](bob, w.ann))
			w.Kill("ann")
			require.Nil(t, client.Find[Resident](bob, w.ann))
			require.NotNil(t, client.Find[Resident](w.login("ann", w.ann, yard()), w.bob))
			require.NotNil(t, client.Find[Resident](bob, w.ann))
		}
	})
}

// Ann logs in to her house at about the moment of its deletion. If she is too late, the house can be opened again at once.
func TestLoginToAnInstanceThatIsBeingDeleted(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newVillage(t, shards)
		ann, kept, missed := w.Client("ann", climb), 0, 0
		w.SetLink("game", Link{RoundTrip: 30 * time.Millisecond})
		for away := 800 * time.Millisecond; away < 3500*time.Millisecond; away += 90 * time.Millisecond {
			in := w.openHouse()
			w.lantern(in)
			w.Advance(away)
			enter := func(ctx context.Context) error { return w.enter(ctx, ann, w.ann, in) }
			if err := w.game.DoWait(t.Context(), enter); err == nil {
				kept++
			} else {
				missed++
				require.ErrorIs(t, err, ai.CodeGone)
				w.openHouse()
				w.Do(w.game, enter)
			}
			w.Advance(5 * time.Second)
			require.Equal(t, in, client.Find[Resident](ann, w.ann).Location())
			require.NotNil(t, ai.Find[House](w.game, w.house))
			w.Do(w.game, func(ctx context.Context) error { return w.game.Unload(ctx, w.ann) })
			w.Advance(5 * time.Second)
			require.Nil(t, ai.Find[House](w.game, w.house))
		}
		require.NotZero(t, kept)
		require.NotZero(t, missed)
	})
}

// The resident is no session object, so it keeps its owner when the session has ended.
func TestObjectThatOutlivesItsSessionKeepsTheInstance(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newVillage(t, shards)
		ann, in := w.Client("ann", climb), w.openHouse()
		w.Do(w.game, func(ctx context.Context) error { return w.enter(ctx, ann, w.ann, in) })
		w.Disconnect("ann")
		w.Advance(10 * time.Second)
		require.NotNil(t, ai.Find[House](w.game, w.house))
		w.Do(w.game, func(ctx context.Context) error { return w.game.SetOwner(ctx, w.ann, do.Channel{}) })
		w.Advance(5 * time.Second)
		require.Nil(t, ai.Find[House](w.game, w.house))
	})
}
