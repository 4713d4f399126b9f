package otpdtest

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
	"github.com/otpd/otpd/internal/class/binding"
)

// The world is that of leaving_test.go, with behaviours that have OnBeforeLeave.

// leaveHook is what a carter does before leaving.
type leaveHook func(ctx context.Context, g *haulGame, c *Carter, to do.Location) error

// leavers has the hooks of a test, and what they have seen.
type leavers struct {
	carter leaveHook
	ran    []string
}

type leavingCarterAI struct {
	carterAI
	hooks *leavers
}

func (c *leavingCarterAI) OnBeforeLeave(ctx context.Context, to do.Location) error {
	c.hooks.note("carter", c.game, to)
	return c.hooks.carter(ctx, c.game, &c.Carter, to)
}

type pannierAI struct {
	Pannier
	game  *haulGame
	hooks *leavers
}

func (p *pannierAI) OnBeforeLeave(to do.Location) error {
	p.hooks.note("pannier", p.game, to)
	return p.game.drop(&p.Ore)
}

// muleAI takes one ore from a heap before it leaves.
type muleAI struct {
	Mule
	game *haulGame
}

func (m *muleAI) OnBeforeLeave(do.Location) { ai.FindAll[OreHeap](m.game.Repository)[0].Ore-- }

var provinceNames = map[do.ID]string{eastID: "east", westID: "west", {}: "nowhere"}

func (l *leavers) note(who string, g *haulGame, to do.Location) {
	l.ran = append(l.ran, fmt.Sprintf("%s: %s to %s", who, provinceNames[g.home], provinceNames[to.Parent]))
}

func (l *leavers) behave(r *do.Registry, g *haulGame) error {
	return errors.Join(
		r.Behave(func() *leavingCarterAI { return &leavingCarterAI{carterAI{game: g}, l} }),
		r.Behave(func() *pannierAI { return &pannierAI{game: g, hooks: l} }),
		r.Behave(func() *muleAI { return &muleAI{game: g} }),
	)
}

// dropTen is a hook whose effect shows how often it was applied.
func dropTen(_ context.Context, g *haulGame, c *Carter, _ do.Location) error {
	c.Ore -= 10
	return g.CreateAs(&OreHeap{Ore: 10}, ai.Place{At: c.Location(), NoAI: true, Partition: 2})
}

func newLeavers(t *testing.T, hook leaveHook, options ...Option) (*haulage, *leavers) {
	l := &leavers{carter: hook}
	return newHaulage(t, l.behave, options...), l
}

// pack gives the carter a pannier with another one inside, each with 5 ore. With three shards, each is in its own.
func (w *haulage) pack(t *testing.T) {
	parent := w.carter
	for _, partition := range []do.Partition{2, 3} {
		w.Do(w.east, func(ctx context.Context) error {
			target, err := binding.BehaviourFor(haulClasses(t, w.east, w.behave), "Pannier", do.SideAI).New()
			if err != nil {
				return err
			}

			pannier, _ := do.As[Pannier](target.Target())
			pannier.Ore = 5
			place := ai.Place{At: inside(parent), NoAI: true, Partition: partition}
			err = w.east.CreateWait(ctx, target.Target(), place)
			parent = pannier.ID()
			return err
		})
	}
}

func (w *haulage) active() (is bool) {
	w.Do(w.logins, func(ctx context.Context) (err error) {
		is, err = w.logins.IsActive(ctx, w.carter)
		return err
	})
	return is
}

// departures are the two ways to leave the east. Each returns whether the carter has left.
var departures = map[string]func(t *testing.T, w *haulage) bool{
	"a change of map": func(t *testing.T, w *haulage) bool {
		require.NoError(t, w.travel(westID))
		return w.west.Runs(w.carter)
	},
	"a logout": func(_ *testing.T, w *haulage) bool {
		w.Disconnect("player")
		w.Advance(500 * time.Millisecond)
		return !w.active()
	},
}

func withEachDeparture(t *testing.T, test func(t *testing.T, shards Option, leave func(*haulage))) {
	t.Parallel()
	for name, leave := range departures {
		for _, n := range []int{1, 3} {
			t.Run(fmt.Sprintf("%s, %d shards", name, n), func(t *testing.T) {
				test(t, Shards(n), func(w *haulage) { require.True(t, leave(t, w), "the carter has not left") })
			})
		}
	}
}

func TestTheLeaveHookRunsOnceAtEachChangeOfMapAndLogout(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w, hooks := newLeavers(t, dropTen, shards)
		w.Do(w.east, func(context.Context) error {
			return ai.Find[Carter](w.east.Repository, w.carter).Move(do.Location{Parent: eastID, Zone: 2})
		})
		require.NoError(t, w.travel(westID))
		require.NoError(t, w.travel(eastID))
		require.NoError(t, w.travel(westID))
		w.Disconnect("player")

		require.Equal(t, oreTally{carter: 60, heaps: 40}, w.ore())
		require.Equal(t, []string{
			"carter: east to west", "carter: west to east", "carter: east to west", "carter: west to nowhere",
		}, hooks.ran)
		require.Len(t, ai.In[OreHeap](w.west.Repository, westID), 2, "each heap is on the map that he has left")
	})
}

func TestTheLeaveHooksOfWhatIsCarriedFollow(t *testing.T) {
	withEachDeparture(t, func(t *testing.T, shards Option, leave func(*haulage)) {
		w, hooks := newLeavers(t, dropTen, shards)
		w.pack(t)
		leave(w)

		require.Equal(t, oreTally{carter: 90, heaps: 20}, w.ore())
		require.Len(t, hooks.ran, 3)
		require.Contains(t, hooks.ran[0], "carter")
	})
}

func TestWhatALeaveHookPutsDownStaysBehind(t *testing.T) {
	withEachDeparture(t, func(t *testing.T, shards Option, leave func(*haulage)) {
		w, hooks := newLeavers(t, func(_ context.Context, g *haulGame, c *Carter, _ do.Location) error {
			return ai.In[Pannier](g.Repository, c.ID())[0].Move(c.Location())
		}, shards)
		w.pack(t)
		leave(w)

		require.Equal(t, oreTally{carter: 100, panniers: 10}, w.ore())
		require.Len(t, hooks.ran, 1)
		require.Len(t, ai.FindAll[Pannier](w.east.Repository), 2)
	})
}

func TestALeaveHookDeletesAndInsertsInTheSameTransaction(t *testing.T) {
	withEachDeparture(t, func(t *testing.T, shards Option, leave func(*haulage)) {
		w, _ := newLeavers(t, func(_ context.Context, g *haulGame, c *Carter, _ do.Location) error {
			heap := ai.FindAll[OreHeap](g.Repository)[0]
			c.Ore += heap.Ore - 1
			_, err := ai.Insert(g.Repository, &OreDocket{Ore: 1})
			return errors.Join(err, heap.Delete())
		}, shards)
		w.Do(w.east, func(context.Context) error { return w.east.drop(new(int32(7))) })
		leave(w)

		require.Equal(t, oreTally{carter: 106, dockets: 1}, w.ore())
	})
}

func TestAFailedLeaveHookIsUndoneAndItsObjectLeaves(t *testing.T) {
	for logged, fail := range map[string]func(ctx context.Context, g *haulGame, c *Carter) error{
		"the cart is stuck": func(context.Context, *haulGame, *Carter) error { return errors.New("the cart is stuck") },
		"the axle breaks":   func(context.Context, *haulGame, *Carter) error { panic("the axle breaks") },
		"Carter.Ore": func(_ context.Context, _ *haulGame, c *Carter) error {
			c.Ore = -1
			return nil
		},
		"commit": func(ctx context.Context, _ *haulGame, c *Carter) error { return c.Commit(ctx) },
		"OnBeforeLeave cannot wait": func(ctx context.Context, g *haulGame, _ *Carter) error {
			_, err := ai.Count[OreHeap](ctx, g.Repository)
			return errors.Join(err, g.Sleep(ctx, time.Millisecond))
		},
	} {
		t.Run(logged, func(t *testing.T) {
			withEachDeparture(t, func(t *testing.T, shards Option, leave func(*haulage)) {
				w, _ := newLeavers(t, func(ctx context.Context, g *haulGame, c *Carter, to do.Location) error {
					return errors.Join(dropTen(ctx, g, c, to), fail(ctx, g, c))
				}, shards)
				w.pack(t)
				w.Expect(logged)
				leave(w)

				require.Equal(t, oreTally{carter: 100, heaps: 10}, w.ore(), "only the panniers are empty")
			})
		})
	}
}

func TestARefusedMoveUndoesTheLeaveHook(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w, _ := newLeavers(t, dropTen, shards)
		w.Do(w.west, func(context.Context) error {
			ai.Find[Province](w.west.Repository, westID).Room["Carter"] = 0
			return nil
		})

		require.ErrorIs(t, w.travel(westID), ai.CodeFull)
		require.Equal(t, oreTally{carter: 100}, w.ore())
		require.Empty(t, ai.FindAll[OreHeap](w.east.Repository))
	})
}

func TestALogoutGoesOnIfTheStateRefusesItsHook(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w, hooks := newLeavers(t, dropTen, shards)
		w.Do(w.east, func(context.Context) error {
			ai.Find[Province](w.east.Repository, eastID).Room["OreHeap"] = 0
			return nil
		})

		w.Expect("the object leaves without them")
		require.True(t, departures["a logout"](t, w))
		require.Equal(t, oreTally{carter: 100}, w.ore())
		require.Len(t, hooks.ran, 1)
	})
}

func TestALeaveHookRunsAgainAfterAConflict(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w, hooks := newLeavers(t, dropTen, shards)
		w.SetLink("east", Link{RoundTrip: 200 * time.Millisecond})
		require.NoError(t, w.logins.Do(func(ctx context.Context) error {
			if err := w.logins.Sleep(ctx, 50*time.Millisecond); err != nil {
				return err
			}

			row, err := ai.Load[Carter](ctx, w.logins, w.carter)
			if err != nil {
				return err
			}
			return w.logins.Transact(ctx, func() error {
				row.Object.Ore += 1000
				return nil
			}, &row.Object.Object)
		}))
		w.Disconnect("player")
		w.Advance(time.Second)

		require.Equal(t, oreTally{carter: 1090, heaps: 10}, w.ore())
		require.Len(t, hooks.ran, 2)
	})
}

func TestALogoutDuringAChangeOfMapRunsTheHookInEachProcess(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for delay := time.Duration(0); delay <= 120*time.Millisecond; delay += 30 * time.Millisecond {
			w, _ := newLeavers(t, dropTen, shards)
			w.SetLink("east", Link{RoundTrip: 100 * time.Millisecond})
			require.NoError(t, w.player.Do(func(ctx context.Context) error {
				_, _ = client.Find[Carter](w.player, w.carter).Travel.Call(ctx, westID)
				return nil
			}))
			w.Advance(delay)
			w.Disconnect("player")
			w.Advance(500 * time.Millisecond)

			require.False(t, w.active(), delay)
			require.Equal(t, oreTally{carter: 80, heaps: 20}, w.ore(), delay)
		}
	})
}

func TestASecondLoginWaitsForTheLeaveHook(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w, hooks := newLeavers(t, dropTen, shards)
		w.SetLink("east", Link{RoundTrip: 2500 * time.Millisecond}) // longer than a login waits for an orphan
		w.player = w.Client("again", logInCarter)
		w.SetLink("east", Link{})
		w.Advance(5 * time.Second)

		require.EqualValues(t, 90, ai.Find[Carter](w.east.Repository, w.carter).Ore)
		require.Equal(t, oreTally{carter: 90, heaps: 10}, w.ore())
		require.Len(t, hooks.ran, 1)
	})
}

func TestALogoutBetweenTwoProcessesWaitsForTheNext(t *testing.T) {
	for name, end := range map[string]func(*haulage){
		"an update": func(w *haulage) { w.east.stop() },
		"a crash":   func(w *haulage) { w.Kill("east") },
	} {
		t.Run(name, func(t *testing.T) {
			withEachNumberOfShards(t, func(t *testing.T, shards Option) {
				w, hooks := newLeavers(t, dropTen, shards)
				w.pack(t)
				end(w)
				w.Advance(time.Second)
				w.Disconnect("player")
				w.Advance(25 * time.Second)
				require.Empty(t, hooks.ran)

				w.east = w.province(t, "east", eastID)
				require.False(t, w.active())
				require.Equal(t, oreTally{carter: 90, heaps: 20}, w.ore())
			})
		})
	}
}

func TestALeaveHookTakesEffectOnceIfItsProcessDies(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		for delay := time.Duration(0); delay <= 200*time.Millisecond; delay += 40 * time.Millisecond {
			w, _ := newLeavers(t, dropTen, shards)
			w.SetLink("east", Link{RoundTrip: 100 * time.Millisecond})
			w.SetDatabaseLink(Link{RoundTrip: 50 * time.Millisecond})
			w.Disconnect("player")
			w.Advance(delay)
			w.Kill("east")

			w.SetLink("east", Link{})
			w.east = w.province(t, "east", eastID)
			require.Equal(t, oreTally{carter: 90, heaps: 10}, w.ore(), delay)
		}
	})
}

func TestAPlayerLeavesWithoutTheHookIfNobodyRunsIt(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before, after func(t *testing.T, w *haulage)
		patience      time.Duration
	}{
		"no process comes": {
			before:   func(_ *testing.T, w *haulage) { w.Kill("east") },
			patience: time.Minute,
		},
		"the process does not answer": {
			before: func(_ *testing.T, w *haulage) {
				w.SetLink("east", Link{RoundTrip: 30 * time.Second})
				w.Expect("it came too late")
			},
			patience: 10 * time.Second,
		},
		"the next release has no hook": {
			before: func(_ *testing.T, w *haulage) { w.Kill("east") },
			after: func(t *testing.T, w *haulage) {
				w.behave = withoutHooks
				w.east = w.province(t, "east", eastID)
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, _ := newLeavers(t, dropTen, Shards(3))
			c.before(t, w)
			w.Disconnect("player")
			w.Advance(max(0, c.patience-time.Second))
			require.True(t, w.active())

			if c.after != nil {
				c.after(t, w)
			}
			w.Advance(2 * time.Second)
			require.False(t, w.active())

			w.Advance(time.Minute)
			require.Equal(t, oreTally{carter: 100}, w.ore())
		})
	}
}

func TestTheLeaveHookRunsAtUnloadButNotAtDelete(t *testing.T) {
	t.Parallel()
	w, hooks := newLeavers(t, dropTen)
	w.Do(w.east, func(ctx context.Context) error { return w.east.Unload(ctx, w.carter) })
	require.Equal(t, oreTally{carter: 90, heaps: 10}, w.ore())

	w.logIn()
	w.Do(w.east, func(context.Context) error { return ai.Find[Carter](w.east.Repository, w.carter).Delete() })
	require.Equal(t, oreTally{heaps: 10}, w.ore())
	require.Len(t, hooks.ran, 1)
}

func TestAMoveInATickTakesItsLeaveHookAlong(t *testing.T) {
	t.Parallel()
	w, hooks := newLeavers(t, dropTen)
	w.east.Tick(100*time.Millisecond, func(ctx context.Context, _ time.Duration) error {
		c := ai.Find[Carter](w.east.Repository, w.carter)
		if c == nil {
			return nil
		}
		return ai.Atomic(ctx, func(context.Context) error { return c.Move(inside(westID)) })
	})

	require.Equal(t, oreTally{carter: 90, heaps: 10}, w.ore())
	require.Equal(t, []string{"carter: east to west"}, hooks.ran)
}

func TestALeaveHookCanMoveOrDeleteItsOwnObject(t *testing.T) {
	t.Parallel()
	w, hooks := newLeavers(t, func(_ context.Context, _ *haulGame, c *Carter, _ do.Location) error {
		return c.Move(inside(westID))
	})
	w.Disconnect("player")
	w.logIn()
	require.True(t, w.west.Runs(w.carter), "he logs in where the hook has put him")
	require.Len(t, hooks.ran, 1)

	hooks.carter = func(_ context.Context, g *haulGame, c *Carter, _ do.Location) error {
		return errors.Join(g.drop(&c.Ore), c.Delete())
	}
	w.Disconnect("player")
	require.Equal(t, oreTally{heaps: 100}, w.ore())
}

func TestATickNeedsNoAtomicForALeaveHook(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w, _ := newLeavers(t, dropTen, shards)
		mule := &muleAI{game: w.east}
		w.Do(w.east, func(context.Context) error {
			err := w.east.CreateAs(mule, ai.Place{At: inside(eastID), NoAI: true})
			return errors.Join(err, w.east.drop(new(int32(7))))
		})
		ai.TickEach(w.east.Repository, 100*time.Millisecond, func(_ context.Context, m *Mule, _ time.Duration) error {
			return m.Move(inside(westID))
		})

		require.Equal(t, oreTally{carter: 100, heaps: 6}, w.ore())
		require.True(t, w.west.Runs(mule.ID()))
	})
}

func TestALeaveHookSendsMessages(t *testing.T) {
	withEachDeparture(t, func(t *testing.T, shards Option, leave func(*haulage)) {
		var docket do.ID
		w, _ := newLeavers(t, func(_ context.Context, g *haulGame, c *Carter, _ do.Location) error {
			c.Ore -= 10
			return ai.To[OreDocket](g.Repository, docket).Add.Send(10)
		}, shards)
		w.Do(w.logins, func(context.Context) (err error) {
			docket, err = ai.Insert(w.logins, new(OreDocket))
			return err
		})
		leave(w)

		require.Equal(t, oreTally{carter: 90, dockets: 10}, w.ore())
	})
}

// newLeaversWithDepot returns a world whose carter adds to a heap in a sleeping zone before he leaves.
func newLeaversWithDepot(t *testing.T, options ...Option) *haulage {
	w, _ := newLeavers(t, func(_ context.Context, g *haulGame, c *Carter, _ do.Location) error {
		c.Ore -= 10
		for _, depot := range ai.In[OreHeap](g.Repository, islandID, 5) {
			depot.Ore += 10
		}
		return nil
	}, options...)

	w.Do(w.east, func(ctx context.Context) error {
		return w.east.CreateWait(ctx, &Island{Cells: islandCells}, ai.Place{ID: islandID})
	})
	w.Do(w.east, func(context.Context) error { return w.east.Create(new(OreHeap), cell(5)) })
	w.Advance(10 * time.Second)
	require.Empty(t, ai.FindAll[OreHeap](w.east.Repository))
	return w
}

func TestALeaveHookWakesTheZonesThatItNeeds(t *testing.T) {
	withEachDeparture(t, func(t *testing.T, shards Option, leave func(*haulage)) {
		w := newLeaversWithDepot(t, shards)
		leave(w)
		require.Equal(t, oreTally{carter: 90, heaps: 10}, w.ore())
	})
}

func TestALeaveHookThatCannotWaitForAZoneDoesNotHoldUpTheMove(t *testing.T) {
	t.Parallel()
	w := newLeaversWithDepot(t)
	w.Expect("the object leaves without them")
	w.Do(w.east, func(ctx context.Context) error {
		c := ai.Find[Carter](w.east.Repository, w.carter)
		c.Tired = true
		return errors.Join(c.Commit(ctx), c.Move(inside(westID)))
	})

	require.Equal(t, oreTally{carter: 100}, w.ore())
	require.True(t, w.west.Runs(w.carter))
}

func TestALogoutWaitsForItsTransactionWhenTheDatabaseStalls(t *testing.T) {
	t.Parallel()
	w, _ := newLeavers(t, dropTen, Shards(3))
	w.SetDatabaseLink(Link{Loss: 1})
	w.Disconnect("player")
	w.Advance(40 * time.Second)
	w.SetDatabaseLink(Link{})
	w.Advance(time.Second)

	require.False(t, w.active())
	require.Equal(t, oreTally{carter: 90, heaps: 10}, w.ore())
}

func TestALogoutTriesItsHookAgainWhileTheDatabaseTakesNoWrites(t *testing.T) {
	t.Parallel()
	for _, refusal := range []error{database.ErrReadOnly, database.ErrFull} {
		t.Run(refusal.Error(), func(t *testing.T) {
			data := database.NewMemory()
			w, _ := newLeavers(t, dropTen, Shards(3), Database(data))
			w.Expect("it is tried again")

			data.Refuse(refusal)
			w.Disconnect("player")
			w.Advance(3 * time.Second)
			data.Refuse(nil)
			w.Advance(10 * time.Second)

			require.False(t, w.active())
			require.Equal(t, oreTally{carter: 90, heaps: 10}, w.ore())
		})
	}
}

func TestALogoutRightAfterTheLoginRunsTheHooksOfWhatIsStillLoading(t *testing.T) {
	withEachNumberOfShards(t, func(t *testing.T, shards Option) {
		w, hooks := newLeavers(t, dropTen, shards)
		w.pack(t)
		w.Disconnect("player")
		w.Advance(time.Second)

		hooks.ran = nil
		w.SetDatabaseLink(Link{RoundTrip: 200 * time.Millisecond})
		w.Client("player", logInCarter)
		w.Disconnect("player")
		w.Advance(5 * time.Second)

		require.Equal(t, oreTally{carter: 80, heaps: 30}, w.ore())
		require.Contains(t, hooks.ran, "pannier: east to nowhere")
	})
}
