package loading

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// meet lets two handlers ask for a stored clan at each distance in time, and requires that both find all of it.
func meet(t *testing.T, get func(ctx context.Context, r *ai.Repository, id do.ID) (*Clan, error)) {
	t.Helper()
	play(t, func(t *testing.T, w *world) {
		for ms := range 24 {
			id := w.storedClan()
			join := func(ctx context.Context) error {
				clan, err := get(ctx, w.game, id)
				if err != nil {
					return err
				}
				if err := w.game.Sleep(ctx, 0); err != nil { // so that no second run hides what is missing
					return err
				}

				clan.Gold += int32(len(ai.In[Banner](w.game, id)))
				return nil
			}
			w.game.After(time.Second, join)
			w.game.After(time.Second+time.Duration(ms)*time.Millisecond, join)
			w.Advance(2 * time.Second)

			require.EqualValues(t, 6, ai.Find[Clan](w.game, id).Gold, "%d ms apart", ms)
		}
	})
}

func TestOpenWaitsForAnObjectAndItsChildren(t *testing.T) { meet(t, ai.Open[Clan]) }

func TestActivateWaitsForAnObjectAndItsChildren(t *testing.T) {
	meet(t, func(ctx context.Context, r *ai.Repository, id do.ID) (*Clan, error) {
		if _, err := r.Activate(ctx, id, ai.Place{}); err != nil && !errors.Is(err, ai.CodeActive) {
			return nil, err
		}
		return ai.Find[Clan](r, id), nil
	})
}

func TestActivateReturnsWithoutChildrenThatTakeTooLong(t *testing.T) {
	w := newWorld(t)
	id := w.storedClan()

	returned := false
	require.NoError(t, w.game.Do(func(ctx context.Context) error {
		_, err := w.game.Activate(ctx, id, ai.Place{})
		returned = true
		return err
	}))
	for range 100 {
		if ai.Find[Clan](w.game, id) == nil {
			w.Advance(time.Millisecond)
		}
	}

	w.SetDatabaseLink(otpdtest.Link{Loss: 1})
	w.Advance(4900 * time.Millisecond)
	require.False(t, returned)
	w.Advance(200 * time.Millisecond)
	require.True(t, returned)

	w.SetDatabaseLink(otpdtest.Link{})
	w.Advance(time.Second)
	require.Len(t, ai.In[Banner](w.game, id), 3)
}

func TestSecondActivateLoadsWhatTheFirstWasRefused(t *testing.T) {
	w := newWorld(t)
	full := &Street{Capacity: map[string]uint32{"Ledger": 0}}
	w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, full, ai.Place{}) })
	roomy := &Street{}
	w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, roomy, ai.Place{}) })
	id := w.insert(&Ledger{})

	var errs [2]error
	for i, street := range []*Street{full, roomy} {
		w.game.After(time.Duration(i+1)*time.Millisecond, func(ctx context.Context) error {
			_, errs[i] = w.game.Activate(ctx, id, ai.Place{At: do.Location{Parent: street.ID(), Zone: 1}})
			return nil
		})
	}
	w.Advance(time.Second)

	require.ErrorIs(t, errs[0], ai.CodeFull)
	require.NoError(t, errs[1])
}

// donate is in docs/games/storage.md.
func donate(ctx context.Context, repo *ai.Repository, id do.ID, gift int32) error {
	clan, err := ai.Open[Clan](ctx, repo, id)
	if err != nil {
		return err
	}
	clan.Gold += gift
	return nil
}

func TestOpenServesMoreHandlersThanMayWaitInAState(t *testing.T) {
	const handlers = 5000
	w := newWorld(t)
	id := w.storedClan()

	for range handlers {
		w.game.After(time.Second, func(ctx context.Context) error { return donate(ctx, w.game, id, 1) })
	}
	w.Advance(3 * time.Second)

	require.EqualValues(t, handlers, ai.Find[Clan](w.game, id).Gold)
}

func TestOpenKeepsTheHandlersEarlierChanges(t *testing.T) {
	w := newWorld(t)
	pet := &Pet{}

	w.Do(w.game, func(ctx context.Context) error {
		require.NoError(t, w.game.Create(pet, do.Location{}))
		_, err := ai.Open[Clan](ctx, w.game, do.NewID(1, 1, 1))
		assert.ErrorIs(t, err, ai.CodeNoObject)
		return nil
	})

	require.True(t, w.isActive(pet.ID()))
}

func TestHandlerRunsAgainAfterOpen(t *testing.T) {
	w := newWorld(t)
	id, other := w.storedClan(), w.AI("other")
	member := w.insert(&Member{Account: do.NewID(1, 1, 1)})
	w.Do(w.game, func(ctx context.Context) error { _, err := w.game.Activate(ctx, member, ai.Place{}); return err })
	w.SetLink("game", otpdtest.Link{RoundTrip: 100 * time.Millisecond})

	runs := 0
	w.Do(w.game, func(ctx context.Context) error {
		clan, err := ai.Open[Clan](ctx, w.game, id)
		if err != nil {
			return err
		}

		if runs++; runs == 1 { // another process is faster with its change
			other.After(0, func(ctx context.Context) error {
				row, err := ai.Load[Clan](ctx, other, id)
				if err != nil {
					return err
				}
				return other.Transact(ctx, func() error { row.Object.Gold += 10; return nil }, &row.Object.Object)
			})
		}
		clan.Gold++
		return nil
	})

	require.Equal(t, 2, runs)
	require.EqualValues(t, 11, ai.Find[Clan](w.game, id).Gold)
}

func TestOpenSaysThatAnotherProcessRunsTheObject(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		other := w.AI("other")
		for ms := range 12 {
			id := w.storedClan()
			var errs [2]error
			for i, r := range []*ai.Repository{w.game, other} {
				r.After(time.Second+time.Duration(i*ms)*time.Millisecond, func(ctx context.Context) error {
					_, errs[i] = ai.Open[Clan](ctx, r, id)
					return nil
				})
			}
			w.Advance(2 * time.Second)

			require.Contains(t, errs, nil)
			require.ErrorIs(t, errors.Join(errs[:]...), ai.ErrElsewhere)
		}
	})
}

func TestOpenLoadsNothingForABadID(t *testing.T) {
	w := newWorld(t)
	member, ledger := w.insert(&Member{Account: do.NewID(1, 1, 1)}), w.insert(&Ledger{})

	for id, want := range map[do.ID]error{
		{}: ai.CodeNoObject, do.NewID(1, 1, 1): ai.CodeNoObject, member: ai.CodeNoClass, ledger: ai.CodeNoClass,
	} {
		_, err := open[Clan](w, w.game, id)
		require.ErrorIs(t, err, want)
	}
	_, err := open[Member](w, w.game, member)
	require.ErrorContains(t, err, "a login loads it")
	require.False(t, w.isActive(member))
	require.False(t, w.isActive(ledger))

	_, err = open[Ledger](w, w.game, ledger)
	require.NoError(t, err)
	_, err = open[Clan](w, w.game, ledger)
	require.ErrorIs(t, err, ai.CodeNoClass, "it is in memory now")
}

// The mistake must not wait for the day on which the clan is not loaded.
func TestOpenIsRefusedWhereNoWaitIsAllowed(t *testing.T) {
	w := newWorld(t)
	id := w.storedClan()
	clan, err := open[Clan](w, w.game, id)
	require.NoError(t, err)

	err = w.try(w.game, func(ctx context.Context) error {
		ai.Find[Clan](w.game, id).Gold++
		_, err := ai.Open[Clan](ctx, w.game, id)
		return err
	})
	require.ErrorContains(t, err, "and then waits")
	require.Zero(t, clan.Gold)

	w.game.Tick(time.Second, func(ctx context.Context, _ time.Duration) error {
		_, err = ai.Open[Clan](ctx, w.game, id)
		return nil
	})
	w.Advance(time.Second)
	require.ErrorIs(t, err, ai.ErrTick)
}

func TestOpenedObjectIsUnloadedWhenNobodyNeedsIt(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		clan, ledger := w.storedClan(), w.insert(&Ledger{})
		var first *Clan
		for range 20 {
			w.Do(w.game, func(ctx context.Context) error {
				if _, err := ai.Open[Ledger](ctx, w.game, ledger); err != nil {
					return err
				}
				c, err := ai.Open[Clan](ctx, w.game, clan)
				if first == nil {
					first = c
				}
				assert.Same(t, first, c, "it was unloaded although it is in use")
				c.Gold++
				return err
			})
			w.Advance(9 * time.Second)
		}

		w.Advance(unused)
		require.False(t, w.isActive(clan))
		require.False(t, w.isActive(ledger))
		require.Empty(t, ai.FindAll[Banner](w.game))

		again, err := open[Clan](w, w.game, clan)
		require.NoError(t, err)
		require.EqualValues(t, 20, again.Gold)
	})
}

func TestOpenedObjectStaysWhileAPlayerIsInIt(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		id, member := w.storedClan(), w.insert(&Member{})
		w.login("anna", w.game, member)
		w.Do(w.game, func(ctx context.Context) error {
			if _, err := ai.Open[Clan](ctx, w.game, id); err != nil {
				return err
			}
			return ai.Find[Member](w.game, member).Move(do.Location{Parent: id, Zone: 1})
		})
		w.staysLoaded(w.game, id)

		w.logout("anna", member)
		w.Advance(unused)
		require.False(t, w.isActive(id))
	})
}

func TestOpenLeavesAloneWhatTheGameHasLoaded(t *testing.T) {
	w := newWorld(t)
	id := w.storedClan()
	w.Do(w.game, func(ctx context.Context) error { _, err := w.game.Activate(ctx, id, ai.Place{}); return err })

	_, err := open[Clan](w, w.game, id)
	require.NoError(t, err)
	w.staysLoaded(w.game, id)
}

func TestOpenMeetsTheUnloadingAtAnyMoment(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		w.SetLink("game", otpdtest.Link{RoundTrip: 100 * time.Millisecond})
		id, gifts := w.insert(&Hall{}), 0
		for pause := 11500 * time.Millisecond; pause < 13*time.Second; pause += 30 * time.Millisecond {
			w.Do(w.game, func(ctx context.Context) error {
				hall, err := ai.Open[Hall](ctx, w.game, id)
				if err == nil {
					hall.Gold++
				}
				return err
			})
			gifts++
			w.Advance(pause)
		}

		hall, err := open[Hall](w, w.game, id)
		require.NoError(t, err)
		require.EqualValues(t, gifts, hall.Gold)
	})
}

func TestOpenLoadsAChildWithItsParent(t *testing.T) {
	play(t, func(t *testing.T, w *world) {
		forest, inForest, inClan := do.WellKnown(10), &Banner{}, &Banner{}
		clan := w.storedClan()
		w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, &Forest{}, ai.Place{ID: forest}) })
		places := map[*Banner]do.Location{inForest: {Parent: forest, Zone: 7}, inClan: {Parent: clan, Zone: 2}}
		w.Do(w.game, func(ctx context.Context) error {
			_, err := ai.Open[Clan](ctx, w.game, clan)
			return errors.Join(err, w.game.WakeZones(ctx, forest, 7),
				w.game.Create(inForest, places[inForest]), w.game.Create(inClan, places[inClan]))
		})
		w.Advance(unused)
		require.Empty(t, ai.FindAll[Banner](w.game))

		for stored, at := range places {
			banner, err := open[Banner](w, w.game, stored.ID())
			require.NoError(t, err)
			require.Equal(t, at, banner.Location())
		}

		w.RestartDaemon()
		w.Advance(10 * time.Second)
		_, err := open[Banner](w, w.game, inForest.ID())
		require.ErrorContains(t, err, "it is stored below #10")
	})
}
