package server_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// underworld is a town with the processes of its pool.
type underworld struct {
	*otpdtest.World
	t       *testing.T
	lobby   *keeper
	next    keeper // how the next process is written
	running map[string]*keeper
	stops   map[string]context.CancelFunc
}

// inUnderworlds runs a test with one shard, and with several whose messages overtake each other.
func inUnderworlds(t *testing.T, test func(t *testing.T, w *underworld)) {
	for seed, shards := range []int{1, 3, 5} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			r := do.NewRegistry()
			require.NoError(t, errors.Join(
				auth.Register(r), r.Class(Town{}), r.Class(Troll{}), r.Class(Dungeon{}), r.Class(Raider{})))

			w := &underworld{
				World: otpdtest.New(t, r, otpdtest.Shards(shards), otpdtest.Seed(uint64(seed))),
				t:     t, lobby: new(keeper), running: map[string]*keeper{}, stops: map[string]context.CancelFunc{},
				next: keeper{hookless: true},
			}
			launch(w.World, "town", w.lobby.town())
			test(t, w)
		})
	}
}

func (w *underworld) join(names ...string) {
	for _, name := range names {
		k := new(w.next)
		w.running[name] = k
		w.Start(name, func(ctx context.Context) error {
			ctx, stop := context.WithCancel(ctx)
			defer stop()

			w.stops[name] = stop
			return k.dungeons().Run(ctx, ai.Config{})
		})
	}
}

func (w *underworld) kill(name string) {
	delete(w.running, name)
	w.Kill(name)
}

func (w *underworld) stop(name string) {
	delete(w.running, name)
	w.stops[name]()
	w.Settle()
}

// open starts n dungeons at the same moment.
func (w *underworld) open(n int) {
	for range n {
		require.NoError(w.t, w.lobby.repo.Do(func(ctx context.Context) error {
			_, err := w.lobby.newDungeon(ctx)
			return err
		}))
	}
	w.Advance(time.Second)
}

// has checks how many dungeons the processes have, in any order. Each dungeon must be in one process, with its two
// trolls, and grow older by one in a second.
func (w *underworld) has(want ...int) {
	w.t.Helper()
	counts, before := w.census()
	require.ElementsMatch(w.t, want, counts)

	w.Advance(time.Second)
	_, after := w.census()
	for id, age := range before {
		require.Equal(w.t, age+1, after[id])
	}
}

func (w *underworld) census() (counts []int, ages map[do.ID]int32) {
	ages = make(map[do.ID]int32)
	for _, name := range slices.Sorted(maps.Keys(w.running)) {
		repo := w.running[name].repo
		w.Do(repo, func(context.Context) error {
			all := ai.FindAll[DungeonAI](repo)
			for _, d := range ai.FindAll[hooklessAI](repo) {
				all = append(all, (*DungeonAI)(d))
			}
			all = slices.DeleteFunc(all, func(d *DungeonAI) bool { return !repo.Runs(d.ID()) })

			counts = append(counts, len(all))
			for _, d := range all {
				require.NotContains(w.t, ages, d.ID())
				require.Len(w.t, ai.In[Troll](repo, d.ID()), 2)
				require.Len(w.t, d.trolls, 2, "its hook saw them")
				ages[d.ID()] = d.Age
			}
			return nil
		})
	}
	return counts, ages
}

// raid logs a player in, who enters a new dungeon.
func (w *underworld) raid() (c *client.Repository, me *Raider) {
	c = w.Client("player", func(ctx context.Context, c *client.Repository) error {
		door, err := client.UberDOG[auth.Auth](c, auth.ID())
		require.NoError(w.t, err)
		_, err = door.Guest.Call(ctx, auth.Resumption{})
		require.NoError(w.t, err)
		me, err = client.AwaitOwn[Raider](ctx, c)
		require.NoError(w.t, err)
		_, err = me.Enter.Call(ctx, struct{}{})
		return err
	})
	return c, me
}

type outcome[T any] struct {
	value T
	err   error
}

// begin makes a call without waiting for its outcome.
func begin[T any](w *underworld, c *client.Repository, call *do.Call[struct{}, T]) *outcome[T] {
	o := &outcome[T]{err: errors.New("not answered")}
	require.NoError(w.t, c.Do(func(ctx context.Context) error {
		o.value, o.err = call.Call(ctx, struct{}{})
		return nil
	}))
	w.Settle()
	return o
}

func TestPoolSpreadsInstancesByLoad(t *testing.T) {
	inUnderworlds(t, func(_ *testing.T, w *underworld) {
		w.join("a", "b", "c", "d")
		w.open(200)
		w.has(50, 50, 50, 50)

		w.join("e")
		w.open(55)
		w.has(51, 51, 51, 51, 51)
	})
}

func TestPoolOutlivesItsProcesses(t *testing.T) {
	inUnderworlds(t, func(_ *testing.T, w *underworld) {
		w.join("a", "b", "c", "d")
		w.open(20)
		w.kill("c")
		w.kill("d")
		w.has(10, 10)

		w.kill("a")
		w.has(20)
		w.Advance(time.Minute)
		w.has(20)

		w.join("a")
		w.open(3)
		w.has(3, 20)
	})
}

func TestPoolOutlivesAnHeirThatDiesBeforeItHears(t *testing.T) {
	inUnderworlds(t, func(_ *testing.T, w *underworld) {
		w.join("a", "b")
		w.open(10)
		w.SetLink("b", otpdtest.Link{RoundTrip: time.Second})
		w.kill("a")
		w.kill("b")

		w.Advance(20 * time.Second)
		w.join("c")
		w.has(10)
	})
}

func TestPoolPassesOnWhatIsCreatedForADeadProcess(t *testing.T) {
	inUnderworlds(t, func(_ *testing.T, w *underworld) {
		w.join("a")
		var place ai.Place
		w.Do(w.lobby.repo, func(ctx context.Context) (err error) {
			place, err = w.lobby.repo.PlaceIn(ctx, "dungeons")
			return err
		})

		w.join("b")
		w.kill("a")
		w.Do(w.lobby.repo, func(context.Context) error {
			return w.lobby.repo.CreateAs(&DungeonAI{keeper: w.lobby}, place)
		})
		w.Advance(time.Second)
		w.has(1)
	})
}

func TestPoolKeepsAPlayerThroughAKill(t *testing.T) {
	inUnderworlds(t, func(t *testing.T, w *underworld) {
		w.join("a")
		c, me := w.raid()
		w.join("b")

		rest := begin(w, c, &me.Rest)
		w.kill("a")
		require.ErrorIs(t, rest.err, ai.CodeUnknown)
		require.Equal(t, &outcome[int32]{value: 1002}, begin(w, c, &me.Loot))

		w.Advance(time.Minute)
		require.Equal(t, &outcome[int32]{value: 1004}, begin(w, c, &me.Loot))
	})
}

func TestPoolLosesNothingInAnUpdate(t *testing.T) {
	inUnderworlds(t, func(t *testing.T, w *underworld) {
		w.join("0")
		c, me := w.raid()

		for release := range int32(3) {
			w.join(fmt.Sprint(release + 1))
			rest := begin(w, c, &me.Rest)
			w.stop(fmt.Sprint(release))

			w.Do(c, func(context.Context) error { return me.Find.Send(10) })
			loot := begin(w, c, &me.Loot)
			require.Error(t, loot.err, "it waits for the next process")

			w.Advance(400 * time.Millisecond)
			require.NoError(t, rest.err)
			require.Equal(t, &outcome[int32]{value: 1012 * (release + 1)}, loot)
			w.has(1)
		}
	})
}

func TestPoolWithoutAProcess(t *testing.T) {
	inUnderworlds(t, func(t *testing.T, w *underworld) {
		w.join("a")
		w.open(1)
		w.kill("a")
		w.Do(w.lobby.repo, func(ctx context.Context) error {
			_, err := w.lobby.newDungeon(ctx)
			require.ErrorIs(t, err, ai.CodeNoAI)
			return nil
		})

		w.Advance(31 * time.Second)
		w.join("b")
		w.has(0)
	})
}

func TestPoolRejoinsARestartedDaemon(t *testing.T) {
	inUnderworlds(t, func(_ *testing.T, w *underworld) {
		w.join("a", "b")
		w.RestartDaemon()
		w.Advance(5 * time.Second)
		w.join("c")
		w.open(6)
		w.kill("b")
		w.has(3, 3)
	})
}

func TestPoolComesBackSmallerFromASavedWorld(t *testing.T) {
	inUnderworlds(t, func(t *testing.T, w *underworld) {
		w.join("a", "b")
		w.open(20)
		w.stop("a")
		w.has(20)

		type Town struct { // a change that needs a stop
			do.Object `do:"private"`
		}
		classes := func(k *keeper, r *do.Registry) error {
			return errors.Join(auth.Register(r), accounts.Register(r), r.Class(Town{}), r.Class(Troll{}),
				r.Class(Raider{}), r.Behave(func() *DungeonAI { return &DungeonAI{keeper: k} }))
		}
		k, next := new(keeper), do.NewRegistry()
		require.NoError(t, classes(k, next))
		_, err := w.Upgrade(next)
		require.NoError(t, err)

		game := k.dungeons()
		game.Classes = func(r *do.Registry) error { return classes(k, r) }
		w.running = map[string]*keeper{"c": k}
		launch(w.World, "c", game)
		w.has(0)
		w.Advance(11 * time.Second)
		w.has(20)
	})
}

func TestPoolRefusesWrongSettings(t *testing.T) {
	w := otpdtest.New(t, nil)
	for _, cfg := range []ai.Config{{}, {Role: "r", Keep: true}, {Role: "r", Grace: -1}} {
		cfg.Pool, cfg.Registry = true, do.NewRegistry()
		_, err := ai.Connect(w.Context("a"), cfg)
		require.ErrorIs(t, err, ai.ErrConfig)
	}
}
