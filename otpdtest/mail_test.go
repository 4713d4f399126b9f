package otpdtest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

// docs/games/storage.md shows this code.

type Trader struct {
	do.Object
	Name string                 `do:"required,db,unique,nocase,max=24"`
	Gold int64                  `do:"required,db,index,min=0"`
	Send do.Call[Parcel, do.ID] `do:"ownsend"`
	Take do.Call[do.ID, int64]  `do:"ownsend"`
}

type Parcel struct {
	To   do.ID
	Gold int64 `do:"min=1"`
}

// Letter is only a row. It is never in the world.
type Letter struct {
	do.Object `do:"nosubclasses"`
	To        do.ID `do:"required,db,index"`
	Gold      int64 `do:"required,db"`
}

type TraderAI struct {
	Trader
	repo *ai.Repository
	last func() error // of OnDelete
}

func (k *TraderAI) OnSend(p Parcel) (do.ID, error) {
	letter := do.New[Letter]()
	letter.To, letter.Gold = p.To, p.Gold
	k.Gold -= p.Gold
	return ai.Insert(k.repo, letter)
}

func (k *TraderAI) OnTake(ctx context.Context, id do.ID) (int64, error) {
	letter, err := ai.Load[Letter](ctx, k.repo, id) // it waits, so it comes before the changes
	if err != nil {
		return 0, err
	}
	if letter.Object.To != k.ID() {
		return 0, errors.New("that is not your letter")
	}
	k.Gold += letter.Object.Gold
	return letter.Object.Gold, ai.Remove(k.repo, letter)
}

func (k *TraderAI) OnDelete() error {
	if k.last == nil {
		return nil
	}
	return k.last()
}

// SealedLetter is an heir.
type SealedLetter struct {
	Letter
	Seal string `do:"db"`
}

// post is a world with two traders, who have 100 gold each.
type post struct {
	*otpdtest.World
	t        *testing.T
	data     *database.Memory
	game     *ai.Repository
	ann, bob *TraderAI
}

func withPost(t *testing.T, test func(t *testing.T, p *post)) {
	t.Parallel()
	for _, shards := range []int{1, 4} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			p, registry := &post{t: t, data: database.NewMemory()}, do.NewRegistry()
			require.NoError(t, errors.Join(registry.Class(Letter{}), registry.Class(SealedLetter{}),
				registry.Behave(func() *TraderAI { return &TraderAI{repo: p.game} })))
			p.World = otpdtest.New(t, registry, otpdtest.Shards(shards), otpdtest.Database(p.data))
			p.game = p.AI("game")
			p.ann, p.bob = p.trader("Ann", 1), p.trader("Bob", 2)
			test(t, p)
		})
	}
}

func (p *post) trader(name string, at do.Partition) (k *TraderAI) {
	p.do(func(ctx context.Context) error {
		id, err := p.game.CreateStored(ctx, &TraderAI{Trader: Trader{Name: name, Gold: 100}}, ai.Place{Partition: at})
		if err == nil {
			k, err = ai.Activate[TraderAI](ctx, p.game, id, ai.Place{})
		}
		return err
	})
	return k
}

func (p *post) do(fn func(ctx context.Context) error) { p.t.Helper(); p.Do(p.game, fn) }

// together starts handlers one right after the other, and returns their errors.
func (p *post) together(handlers ...func(ctx context.Context) error) []error {
	errs := make([]error, len(handlers))
	for i, fn := range handlers {
		errs[i] = errors.New("it has not ended")
		require.NoError(p.t, p.game.DoThen(context.Background(), fn, func(err error) { errs[i] = err }))
	}
	p.Advance(time.Second)
	return errs
}

func (p *post) try(fn func(ctx context.Context) error) error { return p.together(fn)[0] }

// sends is a handler in which Ann sends gold to Bob.
func (p *post) sends(gold int64) func(context.Context) error {
	return func(context.Context) error {
		_, err := ai.Find[TraderAI](p.game, p.ann.ID()).OnSend(Parcel{p.bob.ID(), gold})
		return err
	}
}

func (p *post) letter(gold int64) (row ai.Row[Letter]) {
	id, err := otpdtest.Call(p.game, &p.ann.Send, Parcel{p.bob.ID(), gold})
	require.NoError(p.t, err)
	p.do(func(ctx context.Context) (err error) {
		row, err = ai.Load[Letter](ctx, p.game, id)
		return err
	})
	return row
}

// has checks the gold of Ann and Bob, in memory and in their rows, and that of all letters.
func (p *post) has(ann, bob, letters int64) {
	p.t.Helper()
	require.Equal(p.t, []int64{ann, bob}, []int64{p.ann.Gold, p.bob.Gold}, "in memory")
	p.Advance(50 * time.Millisecond)
	p.stores(ann, bob, letters)
}

func (p *post) stores(ann, bob, letters int64) {
	p.t.Helper()
	got := make([]int64, 3)
	p.do(func(ctx context.Context) error {
		for i, k := range []*TraderAI{p.ann, p.bob} {
			row, err := ai.Load[Trader](ctx, p.game, k.ID())
			if err != nil {
				return err
			}
			got[i] = row.Object.Gold
		}
		for row, err := range ai.List[Letter](ctx, p.game) {
			if err != nil {
				return err
			}
			got[2] += row.Object.Gold
		}
		return nil
	})
	require.Equal(p.t, []int64{ann, bob, letters}, got, "in the database")
}

func TestLetterCarriesGold(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		letter := p.letter(30)
		p.stores(70, 100, 30)
		gold, err := otpdtest.Call(p.game, &p.bob.Take, letter.ID)
		require.NoError(t, err)
		require.EqualValues(t, 30, gold)
		p.stores(70, 130, 0)
		_, err = otpdtest.Call(p.game, &p.bob.Take, letter.ID)
		require.ErrorIs(t, err, ai.CodeNoObject)
		p.has(70, 130, 0)
	})
}

func TestRefusedHandlerLeavesNoLetterAndNoLoss(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		require.Error(t, p.try(p.sends(101)), "more than she has")
		require.EqualError(t, p.try(func(ctx context.Context) error { return errors.Join(p.sends(5)(ctx), errors.New("no")) }), "no")
		require.ErrorIs(t, p.try(func(ctx context.Context) error {
			_, err := ai.Insert(p.game, &TraderAI{Trader: Trader{Name: "bOB"}})
			return errors.Join(err, p.sends(5)(ctx))
		}), ai.CodeUnique)
		p.has(100, 100, 0)

		p.data.Refuse(database.ErrFull)
		require.ErrorIs(t, p.try(p.sends(5)), ai.CodeDiskFull)
		p.data.Refuse(nil)
		p.Advance(3 * time.Second)
		p.has(100, 100, 0)
	})
}

func TestOnlyOneHandlerGetsTheGoldOfALetter(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		letter := p.letter(30)
		take := func(k *TraderAI) func(context.Context) error {
			return func(context.Context) error {
				ai.Find[TraderAI](p.game, k.ID()).Gold += letter.Object.Gold
				return ai.Remove(p.game, letter)
			}
		}
		twice := func(ctx context.Context) error { return errors.Join(take(p.bob)(ctx), take(p.bob)(ctx)) }
		errs := p.together(twice, take(p.bob), take(p.ann), take(p.bob))
		require.NoError(t, errs[1])
		for _, i := range []int{0, 2, 3} {
			require.ErrorIs(t, errs[i], ai.CodeConflict, i)
		}
		p.has(70, 130, 0)

		// The same with two processes, and a letter that has changed.
		letter = p.letter(20)
		other := p.AI("other")
		p.Do(other, func(ctx context.Context) error {
			_, err := ai.Store(ctx, other, letter.ID, &Letter{To: p.ann.ID(), Gold: 20}, 0)
			return err
		})
		require.ErrorIs(t, p.try(take(p.bob)), ai.CodeConflict)
		p.has(50, 130, 20)
		p.Do(other, func(context.Context) error { return ai.Remove(other, ai.Row[Letter]{ID: letter.ID}) })
		letter.Version++
		require.ErrorIs(t, p.try(take(p.bob)), ai.CodeConflict)
		p.has(50, 130, 0)
	})
}

func TestHandlerThatRunsAgainInsertsOnce(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		runs := 0
		errs := p.together(func(context.Context) error {
			ai.Find[TraderAI](p.game, p.ann.ID()).Gold += 1000
			return ai.Remove(p.game, ai.Row[Letter]{ID: do.NewID(3, 1, 1), Version: 1})
		}, func(ctx context.Context) error {
			runs++
			return p.sends(p.ann.Gold / 2)(ctx)
		})
		require.ErrorIs(t, errs[0], ai.CodeConflict)
		require.NoError(t, errs[1])
		require.Greater(t, runs, 1)
		p.has(50, 100, 50)
	})
}

func TestQueriesFindWhatEarlierHandlersInserted(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		p.SetLink("game", otpdtest.Link{RoundTrip: 20 * time.Millisecond})
		var id do.ID
		var n int
		count := func(ctx context.Context) (err error) {
			n, err = ai.Count[Letter](ctx, p.game, ai.Where("To", "=", p.bob.ID()))
			return err
		}
		require.NoError(t, errors.Join(p.together(p.sends(1), p.sends(2), p.sends(3), count)...))
		require.Equal(t, 3, n)
		require.NoError(t, errors.Join(p.together(p.sends(4), func(context.Context) (err error) {
			id, err = ai.Insert(p.game, &TraderAI{Trader: Trader{Name: "Cy"}})
			return errors.Join(err, p.game.Change(&p.ann.Object))
		}, func(ctx context.Context) error {
			_, err := ai.Load[Trader](ctx, p.game, id)
			return err
		}, func(ctx context.Context) error {
			_, err := ai.Activate[TraderAI](ctx, p.game, id, ai.Place{})
			return err
		})...))
		require.NoError(t, p.try(func(ctx context.Context) error {
			return errors.Join(p.sends(5)(ctx), p.game.Commit(ctx), count(ctx))
		}))
		require.Equal(t, 5, n)
	})
}

func TestRowsThatCannotBeRemoved(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		other := p.AI("other")
		for _, r := range []*ai.Repository{p.game, other} {
			err := r.DoWait(t.Context(), func(context.Context) error { return ai.Remove(r, ai.Row[Trader]{ID: p.bob.ID()}) })
			require.ErrorIs(t, err, ai.CodeActive)
		}
		p.do(func(ctx context.Context) error { return p.game.Unload(ctx, p.bob.ID()) })
		require.ErrorIs(t, p.try(func(context.Context) error { return ai.Remove(p.game, ai.Row[Letter]{ID: p.bob.ID()}) }), ai.CodeConflict, "another class")
		p.stores(100, 100, 0)

		p.do(func(ctx context.Context) error { // an heir, read as its base class
			id, err := ai.Insert(p.game, do.New[SealedLetter]())
			require.NoError(t, errors.Join(err, p.game.Commit(ctx)))
			row, err := ai.Load[Letter](ctx, p.game, id)
			return errors.Join(err, ai.Remove(p.game, row))
		})
		p.do(func(context.Context) error { // a name is free in the handler that gives it up
			_, err := ai.Insert(p.game, &TraderAI{Trader: Trader{Name: "BOB"}})
			return errors.Join(err, ai.Remove(p.game, ai.Row[Trader]{ID: p.bob.ID()}))
		})
	})
}

func TestTickInsertsOnlyInAtomic(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		var loop *ai.Timer
		var outside, inside error
		p.Expect("insert and remove rows inside ai.Atomic")
		p.do(func(context.Context) error {
			loop = p.game.Tick(10*time.Millisecond, func(ctx context.Context, _ time.Duration) error {
				p.game.Stop(loop)
				_, outside = ai.Insert(p.game, &Letter{Gold: 1000})
				_ = ai.Atomic(ctx, func(ctx context.Context) error { return errors.Join(p.sends(1)(ctx), errors.New("no")) })
				inside = ai.Atomic(ctx, p.sends(7))
				return nil
			})
			return nil
		})
		p.Advance(time.Second)
		require.ErrorIs(t, outside, ai.ErrTick)
		require.NoError(t, inside)
		p.has(93, 100, 7)
	})
}

// What OnDelete changes of its object is written by itself, so it cannot pay for a letter.
func TestGoneObjectCannotPayForALetter(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		p.ann.last = func() error {
			_, err := p.ann.OnSend(Parcel{p.bob.ID(), 10})
			return err
		}
		p.Expect("Make these changes in OnBeforeLeave")
		p.do(func(context.Context) error { return p.ann.Delete() })
		p.Advance(time.Second)
		p.stores(100, 100, 0)
	})
}

func TestMailToThousands(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		p.do(func(context.Context) error {
			for range 5000 {
				if _, err := ai.Insert(p.game, &Letter{Gold: 1}); err != nil {
					return err
				}
			}
			return nil
		})
		p.stores(100, 100, 5000)
	})
}

func TestLeaderboard(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		repo, me := p.game, p.ann
		p.do(func(ctx context.Context) error {
			for i, gold := range []int64{500, 20, 300, 10, 50} {
				_, err := ai.Insert(repo, &TraderAI{Trader: Trader{Name: fmt.Sprint("É", i), Gold: gold}})
				require.NoError(t, err)
			}
			ai.Find[TraderAI](repo, me.ID()).Gold++
			require.NoError(t, me.Commit(ctx))

			richest := ai.Order{By: "Gold", Desc: true}
			top, err := ai.Select[Trader](ctx, repo, richest, nil, 3)
			require.NoError(t, err)
			require.Equal(t, me.ID(), top[2].ID)
			place, err := ai.Rank[Trader](ctx, repo, richest, me.ID())
			require.NoError(t, err)
			require.Equal(t, 3, place)
			poor, err := ai.Count[Trader](ctx, repo, ai.Where("Gold", ">", -1), ai.Where("Gold", "<", int64(50)))
			require.NoError(t, err)
			require.Equal(t, 2, poor)
			rest, err := ai.Select(ctx, repo, richest, &top[2], 0, ai.Where("Name", ">=", "é"))
			require.NoError(t, err)
			require.Len(t, rest, 3)
			first, err := ai.Select[Trader](ctx, repo, ai.Order{}, nil, 2)
			require.NoError(t, err)
			rest, err = ai.Select(ctx, repo, ai.Order{}, &first[1], 0)
			require.NoError(t, err)
			require.Len(t, rest, 5)

			_, err = ai.Rank[Trader](ctx, repo, richest, me.ID(), ai.Where("Gold", "<", 50))
			require.ErrorIs(t, err, ai.CodeNoObject)
			for want, c := range map[string]ai.Condition{
				"Trader.Glod":         ai.Where("Glod", "<", 1),
				`must be "=", "<"`:    ai.Where("Gold", "!=", 1),
				"the field is a int":  ai.Where("Gold", "<", 1.5),
				"string is no int64":  ai.Where("Gold", "<", "1"),
				"the field is a stri": ai.Where("Name", "<", 1),
				"no value":            ai.Where("Name", "=", nil),
			} {
				_, err = ai.Count[Trader](ctx, repo, c)
				require.ErrorContains(t, err, want)
			}
			_, err = ai.Count[Letter](ctx, repo, ai.Where("Gold", "<", 1))
			require.ErrorContains(t, err, "Gold: field has no index")
			return nil
		})
	})
}

func TestNeighboursOnALeaderboardWithTies(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		p.do(func(ctx context.Context) error {
			for i := range 9 {
				_, err := ai.Insert(p.game, &TraderAI{Trader: Trader{Name: fmt.Sprint("T", i), Gold: int64(50 * (i % 4))}})
				require.NoError(t, err)
			}
			require.NoError(t, p.game.Commit(ctx))

			ids := func(rows []ai.Row[Trader], err error) []do.ID {
				require.NoError(t, err)
				list := []do.ID{}
				for _, row := range rows {
					list = append(list, row.ID)
				}
				return list
			}
			for _, order := range []ai.Order{{By: "Gold", Desc: true}, {By: "Gold"}, {}} {
				rows, err := ai.Select[Trader](ctx, p.game, order, nil, 0)
				all := ids(rows, err)
				require.Equal(t, all[8:], ids(ai.SelectBefore[Trader](ctx, p.game, order, nil, 3)))
				for i, id := range all {
					own, err := ai.Load[Trader](ctx, p.game, id)
					require.NoError(t, err)
					require.Equal(t, all[max(0, i-3):i], ids(ai.SelectBefore(ctx, p.game, order, &own, 3)), "%v, row %d", order, i)
				}
			}
			return nil
		})
	})
}

func TestTextThatNoRowCanHaveIsNoError(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		p.do(func(ctx context.Context) error {
			for is, want := range map[string]int{"=": 0, "<": 1, "<=": 1, ">": 1, ">=": 1} {
				n, err := ai.Count[Trader](ctx, p.game, ai.Where("Name", is, "ANN\x00z"))
				require.NoError(t, err)
				require.Equal(t, want, n, is)
			}
			for _, name := range []string{"Ann\x00", "a name that is longer than the field allows"} {
				rows, err := ai.Query[Trader](ctx, p.game, "Name", name, 0)
				require.NoError(t, err)
				require.Empty(t, rows)
			}
			return nil
		})
	})
}

func TestRenameOfAnActiveObjectIgnoresCase(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		rename := func(k *TraderAI, to string) func(context.Context) error {
			return func(context.Context) error { ai.Find[TraderAI](p.game, k.ID()).Name = to; return nil }
		}
		require.ErrorIs(t, p.try(rename(p.ann, "BOB")), ai.CodeUnique)
		require.Equal(t, "Ann", p.ann.Name)
		require.NoError(t, p.try(rename(p.ann, "ANN")))
		require.ErrorIs(t, errors.Join(p.together(rename(p.ann, "Cy"), rename(p.bob, "cY"))...), ai.CodeUnique)
		require.Contains(t, []string{"Cy Bob", "ANN cY"}, p.ann.Name+" "+p.bob.Name)
	})
}

func TestNobodyPaysForANameThatIsTaken(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		buy := func(name string) func(context.Context) error {
			return func(context.Context) error {
				ann, bob := ai.Find[TraderAI](p.game, p.ann.ID()), ai.Find[TraderAI](p.game, p.bob.ID())
				ann.Name = name
				ann.Gold -= 5
				bob.Gold += 5
				return nil
			}
		}
		before := p.bob.Gold

		require.ErrorIs(t, p.try(buy("BOB")), ai.CodeUnique)
		require.Equal(t, "Ann", p.ann.Name)
		require.Equal(t, before, p.bob.Gold)

		require.NoError(t, p.try(buy("Cy")))
		require.Equal(t, before+5, p.bob.Gold)
	})
}

func TestLogoutWhileALetterIsTaken(t *testing.T) {
	withPost(t, func(t *testing.T, p *post) {
		p.SetLink("game", otpdtest.Link{RoundTrip: 20 * time.Millisecond})
		other, left := p.AI("other"), map[bool]bool{}
		for after := time.Duration(0); after < 80*time.Millisecond; after += 5 * time.Millisecond {
			letter := p.letter(1)
			take := func(ctx context.Context) error { _, err := p.bob.Take.Call(ctx, letter.ID); return err }
			require.NoError(t, p.game.DoThen(context.Background(), take, func(error) {}))
			p.Advance(after)
			p.Do(other, func(ctx context.Context) error { return other.Unload(ctx, p.bob.ID()) })
			p.Advance(time.Second)
			p.do(func(ctx context.Context) (err error) {
				p.bob, err = ai.Activate[TraderAI](ctx, p.game, p.bob.ID(), ai.Place{})
				return err
			})
			left[p.try(take) == nil] = true
			p.has(p.ann.Gold, 200-p.ann.Gold, 0)
		}
		require.Len(t, left, 2, "some logouts were earlier than the gold, and some later")
	})
}
