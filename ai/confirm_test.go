package ai_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog"
)

// Tap is not stored. Its call, and that of the UberDOG Brewer, run what the test has planned.
type Tap struct {
	do.Object
	Drips int32               `do:"required,broadcast"`
	Turn  do.Call[bool, bool] `do:"clsend"`
}

type Brewer struct {
	do.Object
	Turn do.Call[bool, bool] `do:"clsend"`
}

// Stool has a position that is neither latest nor saved rarely.
type Stool struct {
	do.Object `do:"persistent"`
	Pos       struct{ X, Y float32 } `do:"required,db,broadcast,position"`
}

type TapAI struct {
	Tap
	b *brewery
}

type BrewerUD struct {
	Brewer
	b *brewery
}

func (t *TapAI) OnTurn(ctx context.Context, _ bool) (bool, error) { return true, t.b.plan(ctx, t.b) }

func (u *BrewerUD) OnTurn(ctx context.Context, _ bool) (bool, error) { return true, u.b.plan(ctx, u.b) }

// brewery is a cellar with a tap in the partition of its first cask, and a player.
type brewery struct {
	*cellar
	data   *database.Memory
	player *client.Repository
	tap    do.ID
	plan   brewing
}

type brewing func(context.Context, *brewery) error

func brewerID() do.ID { return do.WellKnown(2) }

func cellarFloor() do.Location { return do.Location{Parent: do.WellKnown(1)} }

func newBrewery(t *testing.T, shards int) *brewery {
	b := &brewery{data: database.NewMemory()}
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(
		classes.Behave(func() *TapAI { return &TapAI{b: b} }),
		classes.Class(Stool{}),
		classes.UberDOG(brewerID(), Brewer{}, false),
		classes.Behave(func() *BrewerUD { return new(BrewerUD) }),
	))
	b.cellar = newCellarWith(t, classes, otpdtest.Shards(shards), otpdtest.Database(b.data))

	b.player = b.Client("player", b.LetIn)
	b.Do(b.repo, func(ctx context.Context) error {
		tap := &TapAI{b: b}
		err := b.repo.CreateWait(ctx, tap, ai.Place{At: cellarFloor(), Partition: 1})
		b.tap = tap.ID()

		session := b.repo.Session(b.player.Session().Channel())
		err = errors.Join(err, session.Interest(ctx, 1, do.WellKnown(1), 0))
		return errors.Join(err, uberdog.Serve(b.repo, brewerID(), &BrewerUD{b: b}))
	})
	b.Advance(time.Second)
	return b
}

func (b *brewery) drip() { ai.Find[Tap](b.repo, b.tap).Drips++ }

// callers are the ways to run the plan and hear of its outcome.
var callers = map[string]func(*brewery) error{
	"call": func(b *brewery) error {
		_, err := otpdtest.Call(b.player, &client.Find[Tap](b.player, b.tap).Turn, true)
		return err
	},
	"UberDOG": func(b *brewery) error {
		brewer, err := client.UberDOG[Brewer](b.player, brewerID())
		if err == nil {
			_, err = otpdtest.Call(b.player, &brewer.Turn, true)
		}
		return err
	},
	"DoWait": func(b *brewery) error {
		return b.repo.DoWait(context.Background(), func(ctx context.Context) error { return b.plan(ctx, b) })
	},
}

// withEachCaller runs a test for each caller, with one shard and with several.
func withEachCaller(t *testing.T, test func(t *testing.T, b *brewery, run func(brewing) error)) {
	for name, call := range callers {
		for _, shards := range []int{1, 3} {
			t.Run(fmt.Sprint(name, " with ", shards), func(t *testing.T) {
				b := newBrewery(t, shards)
				test(t, b, func(plan brewing) error {
					b.plan = plan
					return call(b)
				})
			})
		}
	}
}

func fill(cask int) brewing {
	return func(_ context.Context, b *brewery) error {
		b.drip()
		b.cask(cask).Pints += 10
		return nil
	}
}

// storedChanges have the sum that afterCrash returns once they are stored. It is 3 without them.
var storedChanges = map[string]struct {
	plan brewing
	sum  int32
}{
	"a field":                  {fill(0), 13},
	"a field in another shard": {fill(1), 13},
	"fields in two shards": {func(ctx context.Context, b *brewery) error {
		return errors.Join(fill(1)(ctx, b), fill(2)(ctx, b))
	}, 23},
	"a deletion": {func(_ context.Context, b *brewery) error { return b.cask(0).Delete() }, 2},
	"a creation": {func(_ context.Context, b *brewery) error {
		return b.repo.Create(do.New[CaskAI](), cellarFloor())
	}, 4},
	"a creation at a wait": {func(ctx context.Context, b *brewery) error {
		return b.repo.CreateWait(ctx, do.New[CaskAI](), ai.Place{At: cellarFloor()})
	}, 4},
	"a commit": {func(ctx context.Context, b *brewery) error {
		b.cask(0).Pints += 10
		return b.cask(0).Commit(ctx)
	}, 13},
	"a change after a pause": {func(ctx context.Context, b *brewery) error {
		return errors.Join(b.repo.Sleep(ctx, time.Millisecond), fill(0)(ctx, b))
	}, 13},
	"a call that it makes": {func(ctx context.Context, b *brewery) error {
		_, err := b.cask(1).Fill.Call(ctx, 10)
		return err
	}, 13},
}

func TestConfirmedChangeSurvivesACrash(t *testing.T) {
	for name, change := range storedChanges {
		t.Run(name, func(t *testing.T) {
			withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
				require.NoError(t, run(change.plan))
				require.Equal(t, change.sum, b.afterCrash())
			})
		})
	}
}

func TestConfirmedDeletionOfChildrenSurvivesACrash(t *testing.T) {
	withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
		to := do.Location{Parent: do.WellKnown(1), Zone: 7}
		b.Do(b.repo, func(context.Context) error { return b.cask(1).Move(to) })
		require.NoError(t, run(func(ctx context.Context, b *brewery) error {
			return b.repo.DeleteZones(ctx, do.WellKnown(1), 7)
		}))
		require.EqualValues(t, 2, b.afterCrash())
	})
}

func TestConfirmedPlaceOfAnItemSurvivesACrash(t *testing.T) {
	shelf := do.Location{Parent: do.WellKnown(1), Zone: 7}
	for name, plan := range map[string]brewing{
		"Move": func(_ context.Context, b *brewery) error { return b.cask(1).Move(shelf) },
		"Activate": func(ctx context.Context, b *brewery) error {
			if err := b.repo.Unload(ctx, b.casks[1]); err != nil {
				return err
			}
			_, err := b.repo.Activate(ctx, b.casks[1], ai.Place{At: shelf})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
				require.NoError(t, run(plan))

				b.Kill("game")
				b.RestartDaemon()
				b.AI("auditor", func(ctx context.Context, r *ai.Repository) error {
					row, err := ai.Load[Cask](ctx, r, b.casks[1])
					require.NoError(t, err)
					require.Equal(t, shelf, row.Object.Location())
					return nil
				})
			})
		})
	}
}

func TestConfirmedPositionSurvivesACrash(t *testing.T) {
	withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
		stool := new(Stool)
		b.Do(b.repo, func(ctx context.Context) error {
			return b.repo.CreateWait(ctx, stool, ai.Place{At: cellarFloor(), Partition: 2})
		})
		id := stool.ID()
		require.NoError(t, run(func(_ context.Context, b *brewery) error {
			ai.Find[Stool](b.repo, id).Pos.X = 3
			return nil
		}))

		b.Kill("game")
		b.RestartDaemon()
		b.AI("auditor", func(ctx context.Context, r *ai.Repository) error {
			row, err := ai.Load[Stool](ctx, r, id)
			require.NoError(t, err)
			require.EqualValues(t, 3, row.Object.Pos.X)
			return nil
		})
	})
}

// beginOutage makes the database fail, and lets each State find that out.
func (b *brewery) beginOutage(t *testing.T) {
	b.SetDatabaseLink(otpdtest.Link{})
	b.data.Fail(database.ErrUnavailable)
	require.NoError(t, b.repo.Do(func(ctx context.Context) error {
		_, _ = ai.Select[Cask](ctx, b.repo, ai.Order{}, nil, 1)
		return nil
	}))
	b.Advance(100 * time.Millisecond)
}

func TestStoredChangeIsRefusedWhileTheDatabaseIsAway(t *testing.T) {
	for name, change := range storedChanges {
		t.Run(name, func(t *testing.T) {
			withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
				b.beginOutage(t)
				err := run(change.plan)
				require.ErrorIs(t, err, ai.CodeAway)
				require.NotErrorIs(t, err, ai.CodeUnknown)
				require.Zero(t, ai.Find[Tap](b.repo, b.tap).Drips)

				b.data.Fail(nil)
				b.Advance(2 * time.Second)
				require.NoError(t, run(change.plan))
				require.Equal(t, change.sum, b.afterCrash(), "only the second attempt counts")
			})
		})
	}
}

func TestAnUnconfirmedCommitIsNotLoggedAsUndone(t *testing.T) {
	b := newBrewery(t, 1)
	b.SetDatabaseLink(otpdtest.Link{Loss: 1})
	b.Expect("a handler's changes are applied, but not confirmed")
	require.NoError(t, b.repo.Do(func(ctx context.Context) error {
		b.cask(0).Pints += 10
		return b.repo.Commit(ctx)
	}))
	b.Advance(time.Minute)
}

func TestOtherCallsGoOnWhileTheDatabaseIsAway(t *testing.T) {
	withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
		b.beginOutage(t)
		require.NoError(t, b.repo.Do(func(ctx context.Context) error { return fill(0)(ctx, b) }))
		b.Settle()

		began := b.Now()
		require.NoError(t, run(func(_ context.Context, b *brewery) error {
			b.drip()
			b.cask(0).Age = b.cask(0).Pints
			return nil
		}))
		require.Equal(t, began, b.Now())
		require.EqualValues(t, 10, b.cask(0).Age)
	})
}

func TestHandlerThatHasHadAnEffectIsNotRefusedHalfWay(t *testing.T) {
	withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
		b.SetDatabaseLink(otpdtest.Link{})
		err := run(func(ctx context.Context, b *brewery) error {
			b.cask(0).Pints--
			if err := b.cask(0).Commit(ctx); err != nil {
				return err
			}

			b.data.Fail(database.ErrUnavailable)
			_, _ = ai.Select[Cask](ctx, b.repo, ai.Order{}, nil, 1)
			return errors.Join(b.repo.Sleep(ctx, 100*time.Millisecond), fill(0)(ctx, b))
		})
		require.ErrorIs(t, err, ai.CodeUnknown)

		b.data.Fail(nil)
		b.Advance(2 * time.Second)
		require.EqualValues(t, 3+9, b.afterCrash())
	})
}

func TestOnlyTheAnswerWaitsForTheDatabase(t *testing.T) {
	for _, cask := range []int{0, 1} {
		withEachCaller(t, func(t *testing.T, b *brewery, run func(brewing) error) {
			began := b.Now()
			var seenAfter time.Duration
			var next error
			require.NoError(t, run(func(ctx context.Context, b *brewery) error {
				b.repo.After(time.Millisecond, func(context.Context) error { b.drip(); b.cask(cask).Age++; return nil })
				b.repo.After(2*time.Millisecond, func(context.Context) error {
					seenAfter = b.Now().Sub(began)
					if drips := client.Find[Tap](b.player, b.tap).Drips; drips != 2 {
						next = fmt.Errorf("the player has seen %d drips", drips)
					}
					return nil
				})
				return fill(cask)(ctx, b)
			}))

			require.NoError(t, next)
			require.Equal(t, 2*time.Millisecond, seenAfter)
			require.GreaterOrEqual(t, b.Now().Sub(began), 400*time.Millisecond)
		})
	}
}

func TestCrashWhileAnAnswerIsHeldIsNoRefusal(t *testing.T) {
	for _, cask := range []int{0, 1} {
		b := newBrewery(t, 3)
		var result error
		b.Start("route", func(ctx context.Context) error {
			result = b.repo.DoWait(ctx, func(ctx context.Context) error { return fill(cask)(ctx, b) })
			return nil
		})

		b.Advance(100 * time.Millisecond)
		b.RestartDaemon()
		b.Advance(time.Minute)
		require.ErrorIs(t, result, ai.CodeUnknown)
	}
}
