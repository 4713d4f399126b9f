package otpdtest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
)

// Coffer is a persistent object that holds gold, or other coffers.
type Coffer struct {
	do.Object `do:"persistent"`
	Gold      int64 `do:"required,db,broadcast"`
	Secret    int64 `do:"required,db"`
	Drift     int32 `do:"required,db,latest,broadcast"`
	Creak     int32 `do:"required,broadcast"`
}

// wreck is a hull with a deck, on which a cask stands. A bag and a barge lie beside it, and a till is only in the
// database. Each has 100 gold, and they are spread over the partitions. The game runs them, and a rival watches them.
type wreck struct {
	*World
	game, rival                        *ai.Repository
	hull, deck, cask, bag, barge, till do.ID
}

const wreckGold = 600

func aboard(parent do.ID) do.Location { return do.Location{Parent: parent, Zone: 1} }

func wreckBay() do.ID { return do.WellKnown(7) }

func newWreck(t *testing.T, options ...Option) *wreck {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Stash{}), classes.Class(Coffer{})))
	w := &wreck{World: New(t, classes, append(options, Interests("any"))...)}
	w.game = w.AI("game", func(ctx context.Context, r *ai.Repository) error {
		return r.CreateWait(ctx, &Stash{}, ai.Place{ID: wreckBay()})
	})
	w.rival = w.AI("rival")

	w.hull = w.add(1, wreckBay())
	w.deck = w.add(2, w.hull)
	w.cask = w.add(3, w.deck)
	w.bag = w.add(1, wreckBay())
	w.barge = w.add(4, wreckBay())
	w.till = w.add(4, wreckBay())
	w.Do(w.game, func(ctx context.Context) error { return w.game.Unload(ctx, w.till) })
	for _, parent := range []do.ID{wreckBay(), w.hull, w.deck} {
		w.watch(w.rival, parent)
	}

	w.Advance(time.Second)
	w.SetLink("game", Link{RoundTrip: 4 * time.Millisecond})
	w.SetLink("rival", Link{RoundTrip: 4 * time.Millisecond})
	return w
}

func (w *wreck) add(p do.Partition, parent do.ID) do.ID {
	c := &Coffer{Gold: 100}
	w.Do(w.game, func(ctx context.Context) error {
		return w.game.CreateWait(ctx, c, ai.Place{At: aboard(parent), Partition: p})
	})
	return c.ID()
}

func (w *wreck) watch(r *ai.Repository, parent do.ID) {
	w.Do(r, func(ctx context.Context) error {
		interest, err := r.AddInterest(parent, 1)
		if err != nil {
			return err
		}
		return interest.Wait(ctx)
	})
}

var errPending = errors.New("the handler has not ended")

// begin starts a handler, and returns where its error will be.
func (w *wreck) begin(r *ai.Repository, fn func(ctx context.Context) error) *error {
	result := new(errPending)
	require.NoError(w.t, r.DoThen(context.Background(), fn, func(err error) { *result = err }))
	return result
}

// worth returns the gold in a coffer and in all that is below it.
func (w *wreck) worth(c *Coffer) int64 {
	gold := c.Gold + c.Secret
	for _, inner := range ai.In[Coffer](w.game, c.ID()) {
		gold += w.worth(inner)
	}
	return gold
}

// salvage pays out the hull with all that is aboard, and deletes it.
func (w *wreck) salvage(context.Context) error {
	hull := ai.Find[Coffer](w.game, w.hull)
	ai.Find[Coffer](w.game, w.bag).Gold += w.worth(hull)
	return hull.Delete()
}

// storedGold returns the gold in all rows, once nothing is under way.
func (w *wreck) storedGold() (gold int64) {
	w.Advance(time.Second)
	w.Do(w.game, func(ctx context.Context) error {
		gold = 0
		for row, err := range ai.List[Coffer](ctx, w.game) {
			if err != nil {
				return err
			}
			gold += row.Object.Gold + row.Object.Secret
		}
		return nil
	})
	return gold
}

// transact returns a handler that moves gold from a coffer to the till. Without live it loads the coffer's row.
func (w *wreck) transact(r *ai.Repository, from do.ID, gold int64, live bool) func(ctx context.Context) error {
	return func(ctx context.Context) error {
		till, err := ai.Load[Coffer](ctx, r, w.till)
		if err != nil {
			return err
		}

		source := ai.Find[Coffer](r, from)
		if !live {
			row, err := ai.Load[Coffer](ctx, r, from)
			if err != nil {
				return err
			}
			source = row.Object
		}
		if source == nil {
			return ai.ErrNoObject
		}

		return r.Transact(ctx, func() error {
			source.Gold -= gold
			till.Object.Gold += gold
			return nil
		}, &source.Object, &till.Object.Object)
	}
}

// withRival returns a handler that calls fn with the rival's view of a coffer and of the barge.
func (w *wreck) withRival(id do.ID, fn func(c, barge *Coffer) error) func(context.Context) error {
	return func(context.Context) error {
		c, barge := ai.Find[Coffer](w.rival, id), ai.Find[Coffer](w.rival, w.barge)
		if c == nil {
			return ai.ErrNoObject
		}
		return fn(c, barge)
	}
}

// meddlers are the ways to change a coffer at about the time of its deletion. None of them changes the sum of gold.
var meddlers = map[string]func(w *wreck, target do.ID) *error{
	"the game withdraws by Transact": func(w *wreck, target do.ID) *error {
		return w.begin(w.game, w.transact(w.game, target, 60, true))
	},
	"the rival deposits by Transact": func(w *wreck, target do.ID) *error {
		return w.begin(w.rival, w.transact(w.rival, target, -60, false))
	},
	"the rival withdraws": func(w *wreck, target do.ID) *error {
		return w.begin(w.rival, w.withRival(target, func(c, barge *Coffer) error {
			c.Gold -= 60
			barge.Gold += 60
			return nil
		}))
	},
	"the rival takes the cask apart": func(w *wreck, _ do.ID) *error {
		return w.begin(w.rival, w.withRival(w.cask, func(c, barge *Coffer) error {
			barge.Gold += c.Gold
			return c.Delete()
		}))
	},
	"the rival takes the cask away": func(w *wreck, _ do.ID) *error {
		return w.begin(w.rival, w.withRival(w.cask, func(c, _ *Coffer) error { return c.Move(aboard(w.barge)) }))
	},
	"the rival moves the barge into it": func(w *wreck, target do.ID) *error {
		return w.begin(w.rival, w.withRival(target, func(_, barge *Coffer) error { return barge.Move(aboard(target)) }))
	},
	"the rival creates a coffer in it": func(w *wreck, target do.ID) *error {
		return w.begin(w.rival, w.withRival(target, func(_, barge *Coffer) error {
			barge.Gold -= 60
			return w.rival.CreateAs(&Coffer{Gold: 60}, ai.Place{At: aboard(target), Partition: 4})
		}))
	},
}

// race runs a handler of the game and a meddler, which begins gap earlier. It reports whether the meddler succeeded.
func (w *wreck) race(t *testing.T, gap time.Duration, handler func(context.Context) error, meddle func() *error) bool {
	var handled, meddled *error
	if gap >= 0 {
		meddled = meddle()
		w.Advance(gap)
		handled = w.begin(w.game, handler)
	} else {
		handled = w.begin(w.game, handler)
		w.Advance(-gap)
		meddled = meddle()
	}

	require.EqualValues(t, wreckGold, w.storedGold(), "gap %v: %v, %v", gap, *handled, *meddled)
	require.NoError(t, *handled, "gap %v", gap)
	return *meddled == nil
}

// sweepGaps calls race for all gaps at which a meddler may be under way, and requires that it both wins and loses.
func sweepGaps(t *testing.T, race func(gap time.Duration, seed Option) (meddled bool)) {
	outcomes := map[bool]int{}
	for i := range 11 {
		outcomes[race(time.Duration(2*i-3)*time.Millisecond, Seed(uint64(i)))]++
	}
	require.Len(t, outcomes, 2, "the handlers never met")
}

func TestPayingOutWhatIsDeletedKeepsTheSum(t *testing.T) {
	t.Parallel()
	for name, meddle := range meddlers {
		for _, shards := range []int{1, 2, 5} {
			for depth := range 3 {
				t.Run(fmt.Sprintf("%s, %d shards, depth %d", name, shards, depth), func(t *testing.T) {
					if shards == 2 || depth < 2 {
						tier.Long(t)
					}
					sweepGaps(t, func(gap time.Duration, seed Option) bool {
						w := newWreck(t, Shards(shards), seed)
						target := []do.ID{w.hull, w.deck, w.cask}[depth]
						return w.race(t, gap, w.salvage, func() *error { return meddle(w, target) })
					})
				})
			}
		}
	}
}

// The payment of an empty coffer changes nothing, so the handler's write is a mere deletion.
func TestPayingOutAnEmptyCofferKeepsWhatWasJustPutIn(t *testing.T) {
	for _, name := range []string{"the rival deposits by Transact", "the rival moves the barge into it"} {
		t.Run(name, func(t *testing.T) {
			withEachNumberOfShards(t, func(t *testing.T, shards Option) {
				sweepGaps(t, func(gap time.Duration, seed Option) bool {
					w := newWreck(t, shards, seed)
					w.Do(w.game, w.transact(w.game, w.cask, 100, true))
					w.Advance(time.Second)

					smash := func(context.Context) error {
						cask := ai.Find[Coffer](w.game, w.cask)
						ai.Find[Coffer](w.game, w.bag).Gold += w.worth(cask)
						return cask.Delete()
					}
					return w.race(t, gap, smash, func() *error { return meddlers[name](w, w.cask) })
				})
			})
		})
	}
}

// What a handler has paid out before DeleteZones or DeleteChildren is deleted in the same transaction.
func TestPayingOutBeforeDeleteZonesKeepsTheSum(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for _, byZone := range []bool{true, false} {
			sweepGaps(t, func(gap time.Duration, seed Option) bool {
				w := newWreck(t, shards, seed)
				clearHull := func(ctx context.Context) error {
					ai.Find[Coffer](w.game, w.bag).Gold += w.worth(ai.Find[Coffer](w.game, w.deck))
					if byZone {
						return w.game.DeleteZones(ctx, w.hull, 1)
					}
					return w.game.DeleteChildren(ctx, w.hull)
				}
				return w.race(t, gap, clearHull, func() *error { return meddlers["the rival withdraws"](w, w.cask) })
			})
		}
	})
}

// A handler that cannot run again fails as a whole.
func TestDeletionThatCannotRunAgainIsRefused(t *testing.T) {
	t.Parallel()
	w := newWreck(t)
	w.SetLink("game", Link{RoundTrip: 200 * time.Millisecond})
	handled := w.begin(w.game, func(ctx context.Context) error {
		if err := w.game.Sleep(ctx, 20*time.Millisecond); err != nil {
			return err
		}
		return w.salvage(ctx)
	})
	meddled := meddlers["the rival withdraws"](w, w.cask)

	require.EqualValues(t, wreckGold, w.storedGold())
	require.NoError(t, *meddled)
	require.ErrorIs(t, *handled, ai.CodeConflict)
}

// Atomic in a tick is refused as a whole, and the next tick does it with the new values.
func TestDeletionInATickIsRefused(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newWreck(t, shards)
		w.SetLink("game", Link{RoundTrip: 200 * time.Millisecond})
		w.Expect("has changed since its writer saw it")
		w.begin(w.game, func(context.Context) error {
			w.game.Tick(20*time.Millisecond, func(ctx context.Context, _ time.Duration) error {
				if ai.Find[Coffer](w.game, w.hull) == nil {
					return nil
				}
				return ai.Atomic(ctx, w.salvage)
			})
			return nil
		})
		meddled := meddlers["the rival withdraws"](w, w.cask)

		require.EqualValues(t, wreckGold, w.storedGold())
		require.NoError(t, *meddled)
		w.Do(w.game, func(context.Context) error {
			require.Nil(t, ai.Find[Coffer](w.game, w.hull))
			return nil
		})
	})
}

// The rival changes something in each millisecond, so every run of the game's handler has an old value of it.
func TestDeletionDoesNotFailForWhatItCannotHavePaid(t *testing.T) {
	reward := func(w *wreck) error {
		ai.Find[Coffer](w.game, w.bag).Gold++
		return ai.Find[Coffer](w.game, w.hull).Delete()
	}
	cases := map[string]struct {
		change  func(cask *Coffer)
		handler func(w *wreck) error
		runs    int
	}{
		"a bare deletion": {
			change: func(c *Coffer) { c.Gold++ },
			handler: func(w *wreck) error {
				hull := ai.Find[Coffer](w.game, w.hull)
				require.Positive(w.t, w.worth(hull))
				return hull.Delete()
			},
			runs: 1,
		},
		"a bare deletion by somebody who might have been paid": {
			change: func(c *Coffer) { c.Gold++ },
			handler: func(w *wreck) error {
				require.NotNil(w.t, ai.Find[Coffer](w.game, w.bag))
				return ai.Find[Coffer](w.game, w.cask).Delete()
			},
			runs: 3,
		},
		"things that move": {
			change:  func(c *Coffer) { c.Drift++; c.Creak++ },
			handler: func(w *wreck) error { return w.salvage(context.Background()) },
			runs:    1,
		},
		"things that it has not looked at": {change: func(c *Coffer) { c.Gold++ }, handler: reward, runs: 3},
	}

	t.Parallel()
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			w := newWreck(t)
			runs := 0
			var handled *error
			for step := range 40 {
				if step == 10 {
					handled = w.begin(w.game, func(context.Context) error { runs++; return c.handler(w) })
				}
				w.begin(w.rival, w.withRival(w.cask, func(cask, _ *Coffer) error { c.change(cask); return nil }))
				w.Advance(time.Millisecond)
			}

			require.NoError(t, *handled)
			require.Equal(t, c.runs, runs)
		})
	}
}

// A child that another process runs is no conflict if the game cannot see it. It is one if the game watches its zone.
func TestDeletionMindsOnlyChildrenThatItCanSee(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for _, watches := range []bool{false, true} {
			w := newWreck(t, shards)
			if watches {
				w.watch(w.game, w.deck)
			}
			w.Do(w.rival, func(ctx context.Context) error { return w.rival.TakeOver(ctx, w.barge) })
			w.Do(w.game, func(ctx context.Context) error { return w.game.SetOwner(ctx, w.barge, do.Channel{}) })
			w.Advance(time.Second)
			w.SetLink("game", Link{RoundTrip: 100 * time.Millisecond})
			w.Do(w.rival, w.withRival(w.deck, func(_, barge *Coffer) error {
				return barge.Move(aboard(w.deck))
			}))
			handled := w.begin(w.game, w.salvage)

			gold := w.storedGold()
			require.NoError(t, *handled)
			if watches {
				require.EqualValues(t, wreckGold, gold)
			} else {
				require.EqualValues(t, wreckGold-100, gold)
			}
		}
	})
}

// No update tells a former AI of a field that is not broadcast. The refusal does.
func TestDeletionByAFormerAIGetsThePresentValues(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w := newWreck(t, shards)
		w.watch(w.game, w.deck)
		w.Do(w.rival, func(ctx context.Context) error { return w.rival.TakeOver(ctx, w.cask) })
		w.Do(w.rival, w.withRival(w.cask, func(cask, barge *Coffer) error {
			barge.Gold -= 60
			cask.Secret += 60
			return nil
		}))
		w.Advance(time.Second)

		w.Do(w.game, w.salvage)
		require.EqualValues(t, wreckGold, w.storedGold())
	})
}
