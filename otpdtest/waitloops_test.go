package otpdtest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

type Casket struct {
	do.Object `do:"persistent"`
	Gold      int64                 `do:"required,db,index"`
	Peek      do.Call[int64, int64] `do:"ai"`
	Fill      do.Message[int64]
}

type CasketAI struct{ Casket }

func (c *CasketAI) OnPeek(int64) (int64, error) { return c.Gold, nil }
func (c *CasketAI) OnFill(gold int64)           { c.Gold += gold }
func (c *CasketAI) OnFillGone(int64, do.ID)     {}

type Crypt struct{ do.Object }

var inCrypt = ai.Place{At: do.Location{Parent: do.WellKnown(1), Zone: 1}}

// crypt returns a world with two processes, of which the first runs the crypt.
func crypt(t testing.TB, options ...Option) (w *World, game, other *ai.Repository) {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(r.Class(Crypt{}), r.Behave(func() *CasketAI { return new(CasketAI) })))

	w = New(t, r, options...)
	game = w.AI("game", func(ctx context.Context, repo *ai.Repository) error {
		return repo.CreateWait(ctx, new(Crypt), ai.Place{ID: inCrypt.At.Parent})
	})
	return w, game, w.AI("other")
}

func newCaskets(n int) []*CasketAI {
	caskets := make([]*CasketAI, n)
	for i := range caskets {
		caskets[i] = new(CasketAI)
	}
	return caskets
}

// createEach waits for one casket after the other.
func createEach(ctx context.Context, repo *ai.Repository, caskets []*CasketAI) error {
	for _, c := range caskets {
		if err := repo.CreateWait(ctx, c, inCrypt); err != nil {
			return err
		}
	}
	return nil
}

// inHandler runs fn as a handler of its own, and waits for its result.
func inHandler(ctx context.Context, repo *ai.Repository, fn func(context.Context) error) error {
	return repo.Elsewhere(ctx, "a page of work", func(done func(error)) {
		if err := repo.DoThen(ctx, fn, done); err != nil {
			done(err)
		}
	})
}

// createAll is what the manual recommends.
func createAll(ctx context.Context, repo *ai.Repository, caskets []*CasketAI) error {
	for page := range slices.Chunk(caskets, 100) {
		err := inHandler(ctx, repo, func(ctx context.Context) error { return createEach(ctx, repo, page) })
		if err != nil {
			return err
		}
	}
	return nil
}

// round is what the body of a loop has to work with.
type round struct {
	repo   *ai.Repository
	own    *CasketAI // the same in each round
	remote do.ID     // another one in each round, which another process runs
}

var waitingRounds = map[string]func(ctx context.Context, r round) error{
	"Sleep": func(ctx context.Context, r round) error {
		return r.repo.Sleep(ctx, time.Millisecond)
	},
	"Commit": func(ctx context.Context, r round) error {
		r.own.Gold++
		return r.own.Commit(ctx)
	},
	"Offload": func(ctx context.Context, r round) error {
		return r.repo.Offload(ctx, "rest", func() error { return nil })
	},
	"Transact": func(ctx context.Context, r round) error {
		return r.repo.Transact(ctx, func() error { r.own.Gold++; return nil }, &r.own.Object)
	},
	"Load and Transact": func(ctx context.Context, r round) error {
		row, err := ai.Load[Casket](ctx, r.repo, r.remote)
		if err != nil {
			return err
		}
		move := func() error {
			row.Object.Gold--
			r.own.Gold++
			return nil
		}
		return r.repo.Transact(ctx, move, &row.Object.Object, &r.own.Object)
	},
	"Query": func(ctx context.Context, r round) error {
		_, err := ai.Query[Casket](ctx, r.repo, "Gold", int64(0), 2)
		return err
	},
	"LocationOf": func(ctx context.Context, r round) error {
		_, err := r.repo.LocationOf(ctx, r.remote)
		return err
	},
	"Call": func(ctx context.Context, r round) error {
		_, err := r.own.Peek.Call(ctx, 0)
		return err
	},
	"Remote and Call": func(ctx context.Context, r round) error {
		c, err := ai.Remote[Casket](ctx, r.repo, r.remote)
		if err == nil {
			_, err = c.Peek.Call(ctx, 0)
		}
		return err
	},
	"CreateStored": func(ctx context.Context, r round) error {
		_, err := r.repo.CreateStored(ctx, new(CasketAI), ai.Place{})
		return err
	},
	"Insert": func(ctx context.Context, r round) error {
		_, err := ai.Insert(r.repo, new(CasketAI))
		return errors.Join(err, r.own.Commit(ctx))
	},
	"message": func(ctx context.Context, r round) error {
		return errors.Join(ai.To[Casket](r.repo, r.remote).Fill.Send(1), r.own.Commit(ctx))
	},
}

func TestLoopThatKeepsItsObjectsCostsByItsWaits(t *testing.T) {
	t.Parallel()
	for name, body := range waitingRounds {
		t.Run(name, func(t *testing.T) {
			w, game, other := crypt(t, FailOnAdviceOf("0.7.0"))
			own, remote := newCaskets(1), newCaskets(220)
			w.Do(game, func(ctx context.Context) error { return createEach(ctx, game, own) })
			w.Do(other, func(ctx context.Context) error { return createAll(ctx, other, remote) })
			w.Advance(2 * time.Second) // until they have rows

			cost := func(remote []*CasketAI) (visits int) {
				w.Do(game, func(ctx context.Context) (err error) {
					for i := 0; i < len(remote) && err == nil; i++ {
						err = body(ctx, round{game, ai.Find[CasketAI](game, own[0].ID()), remote[i].ID()})
					}
					visits = aicore.Visits(ctx)
					return err
				})
				return visits
			}

			few := cost(remote[:20])
			require.Positive(t, few)
			require.LessOrEqual(t, cost(remote[20:]), 11*few, "ten times the rounds")
		})
	}
}

func TestPagesOfNewObjectsCostByTheirNumber(t *testing.T) {
	t.Parallel()
	cost := func(n int) (visits int) {
		w, game, _ := crypt(t, FailOnAdviceOf("0.7.0"))
		w.Do(game, func(ctx context.Context) error {
			for page := range slices.Chunk(newCaskets(n), 100) {
				require.NoError(t, inHandler(ctx, game, func(ctx context.Context) error {
					err := createEach(ctx, game, page)
					visits += aicore.Visits(ctx)
					return err
				}))
			}

			require.Zero(t, aicore.Visits(ctx), "the handler that waits for the pages has used no object")
			require.Len(t, ai.FindAll[CasketAI](game), n)
			return nil
		})
		return visits
	}

	few := cost(200)
	require.Positive(t, few)
	require.Equal(t, 10*few, cost(2000))
}

func TestErrorOfAPageEndsTheLoop(t *testing.T) {
	t.Parallel()
	w, game, _ := crypt(t, FailOnAdviceOf("0.7.0"))
	caskets := newCaskets(300)
	caskets[150] = caskets[0]

	w.Do(game, func(ctx context.Context) error {
		require.ErrorIs(t, createAll(ctx, game, caskets), ai.CodeExists)
		require.Len(t, ai.FindAll[CasketAI](game), 150)
		return nil
	})
}

func TestLoopThatUsesEverMoreObjectsGetsAdvice(t *testing.T) {
	t.Parallel()
	adviceOn := func(release string, objects, sleeps int) string {
		return failure(t, func(t testing.TB) {
			w, game, _ := crypt(t, FailOnAdviceOf(release))
			w.Do(game, func(ctx context.Context) error {
				err := createEach(ctx, game, newCaskets(objects))
				for i := 0; i < sleeps && err == nil; i++ {
					err = game.Sleep(ctx, time.Millisecond)
				}
				return err
			})
		})
	}

	advice := adviceOn("0.7.0", 500, 0)
	require.Regexp(t, `keeps waiting at \S+waitloops_test.go:\d+ after`, advice)
	require.Contains(t, advice, "handlers-in-depth.md#loops-that-wait")

	require.Empty(t, adviceOn("0.7.0", 250, 3), "few waits")
	require.Empty(t, adviceOn("0.7.0", 100, 1200), "few objects")
}

// This is why a wait cannot forget the objects that the handler has used before.
func TestChangeThroughAPointerFromBeforeManyWaitsCounts(t *testing.T) {
	t.Parallel()
	w, game, other := crypt(t)
	caskets, errFull := newCaskets(500), errors.New("the crypt is full")

	err := game.DoWait(t.Context(), func(ctx context.Context) error {
		require.NoError(t, createEach(ctx, game, caskets))

		caskets[0].Gold = 7
		require.NoError(t, caskets[499].Commit(ctx))
		row, err := ai.Load[Casket](ctx, game, caskets[0].ID())
		require.NoError(t, err)
		require.EqualValues(t, 7, row.Object.Gold, "it is saved with the next wait")

		caskets[1].Gold = 8
		return errFull
	})
	require.ErrorIs(t, err, errFull)
	require.Zero(t, caskets[1].Gold, "it is undone with the handler")

	w.Do(other, func(ctx context.Context) error {
		seen, err := ai.Remote[Casket](ctx, other, caskets[0].ID())
		require.NoError(t, err)
		require.EqualValues(t, 7, seen.Gold)
		return nil
	})
}
