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
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/otpdtest"
)

type Cavern struct{ do.Object }

type Rover struct {
	do.Object `do:"manualrow"`
	Age       int64           `do:"required,broadcast"`
	Steps     int64           `do:"required,ownrecv"`
	Gold      int64           `do:"required,db,ownrecv"`
	Secret    int64           `do:"required"`
	Step      do.Event[int64] `do:"clsend,airecv"`
	Walk      do.Event[int64] `do:"ownsend,airecv"`
}

type RoverAI struct {
	Rover
	secretAtFirst int64
	callers       map[do.Channel]bool
}

func (r *RoverAI) OnGenerate() { r.secretAtFirst = r.Secret }

func (r *RoverAI) OnStep(ctx context.Context, n int64) {
	r.Steps += n
	r.callers[ai.CallerOf(ctx).Channel] = true
}

func (r *RoverAI) OnWalk(zone int64) error { return r.Move(cavern(do.Zone(zone))) }

func cavern(z do.Zone) do.Location { return do.Location{Parent: do.WellKnown(70), Zone: z} }

type roverWorld struct {
	*otpdtest.World
	t       *testing.T
	game    *ai.Repository
	callers map[do.Channel]bool // of Step
}

// inRoverWorlds runs a test with one shard and with three, and with messages that overtake each other.
func inRoverWorlds(t *testing.T, test func(t *testing.T, w roverWorld)) {
	for _, shards := range []int{1, 3} {
		t.Run(fmt.Sprint(shards, " shards"), func(t *testing.T) {
			w := roverWorld{t: t, callers: map[do.Channel]bool{}}
			registry := do.NewRegistry()
			require.NoError(t, errors.Join(registry.Class(Cavern{}), registry.Behave(func() *RoverAI { return &RoverAI{callers: w.callers} })))
			w.World = otpdtest.New(t, registry, otpdtest.Shards(shards), otpdtest.Seed(uint64(shards)))
			w.game = w.AI("game", func(ctx context.Context, r *ai.Repository) error {
				return r.CreateWait(ctx, do.New[Cavern](), ai.Place{ID: cavern(0).Parent})
			})
			test(t, w)
		})
	}
}

// rover creates one in the game's AI.
func (w roverWorld) rover(p ai.Place) do.ID {
	x := do.New[RoverAI]()
	x.Secret, x.callers = 7, w.callers
	w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, x, p) })
	return x.ID()
}

// player connects a client that owns a rover, which ends with its session.
func (w roverWorld) player(name string, partition do.Partition) (*client.Repository, *Rover) {
	c := w.Client(name, w.LetIn)
	id := w.rover(ai.Place{At: cavern(1), Owner: c.Session().Channel(), Partition: partition})
	w.Do(w.game, func(ctx context.Context) error { return w.game.Session(c.Session().Channel()).AddObject(ctx, id) })
	return c, client.Find[Rover](c, id)
}

// A loop changes all objects, while players log out and dungeons with creatures in them are deleted.
func TestNoTickIsLostToALogout(t *testing.T) {
	const period = 20 * time.Millisecond
	for name, start := range map[string]func(r *ai.Repository, fn func(context.Context) error) *ai.Timer{
		"Every": func(r *ai.Repository, fn func(context.Context) error) *ai.Timer { return r.Every(period, fn) },
		"Tick": func(r *ai.Repository, fn func(context.Context) error) *ai.Timer {
			return r.Tick(period, func(ctx context.Context, _ time.Duration) error { return fn(ctx) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			inRoverWorlds(t, func(t *testing.T, w roverWorld) {
				old, watcher := w.rover(ai.Place{At: cavern(2), Partition: 1}), w.AI("watcher", func(ctx context.Context, r *ai.Repository) error {
					_, err := r.AddInterest(cavern(2).Parent, 2)
					return err
				})
				var dungeons []do.ID
				for i := range 20 {
					w.player(fmt.Sprint("player", i), do.Partition(1+i%4))
					d := do.New[Cavern]()
					w.Do(w.game, func(ctx context.Context) error { return w.game.CreateWait(ctx, d, ai.Place{At: cavern(3)}) })
					w.rover(ai.Place{At: do.Location{Parent: d.ID(), Zone: 1}, Partition: do.Partition(1 + i%4)})
					dungeons = append(dungeons, d.ID())
				}
				w.SetLink("game", otpdtest.Link{RoundTrip: 16 * time.Millisecond})
				ticks := int64(0)
				timer := start(w.game, func(ctx context.Context) error {
					if !aicore.Again(ctx) {
						ticks++
					}
					for _, x := range ai.FindAll[Rover](w.game) {
						x.Age++
					}
					return nil
				})
				for i, id := range dungeons {
					w.Advance(time.Duration(41+i) * time.Millisecond)
					w.Kill(fmt.Sprint("player", i))
					w.Advance(time.Duration(41+i) * time.Millisecond)
					w.Do(w.game, func(context.Context) error { return ai.Find[Cavern](w.game, id).Delete() })
				}
				w.game.Stop(timer)
				w.Advance(time.Second)
				require.Len(t, ai.FindAll[Rover](w.game), 1)
				require.Greater(t, ticks, int64(60))
				require.Equal(t, ticks, ai.Find[Rover](watcher, old).Age)
			})
		})
	}
}

// Whatever the round trip, what a tick sets is seen half of it later.
func TestTicksDoNotFallBehind(t *testing.T) {
	inRoverWorlds(t, func(t *testing.T, w roverWorld) {
		for i := range 8 {
			w.rover(ai.Place{At: cavern(1), Partition: do.Partition(1 + i%4)})
		}
		watcher := w.AI("watcher", func(_ context.Context, r *ai.Repository) error {
			_, err := r.AddInterest(cavern(1).Parent, 1)
			return err
		})
		w.SetLink("game", otpdtest.Link{RoundTrip: 60 * time.Millisecond})
		w.game.Tick(10*time.Millisecond, func(_ context.Context, dt time.Duration) error {
			for _, x := range ai.In[Rover](w.game, cavern(1).Parent) {
				x.Age += dt.Milliseconds()
			}
			return nil
		})
		w.Advance(4 * time.Second)
		seen := ai.FindAll[Rover](watcher)
		require.Len(t, seen, 8)
		for _, x := range seen {
			require.EqualValues(t, 4000-30, x.Age)
		}
		require.Contains(t, w.game.Metrics(), ai.Metric{Name: "otpd_ai_ticks_total", Help: "Game loop ticks that have run.", Counter: true, Value: 400})
	})
}

func TestTheLogSaysWhereGoldBelongs(t *testing.T) {
	inRoverWorlds(t, func(t *testing.T, w roverWorld) {
		_, me := w.player("flippy", 1)
		w.game.Tick(time.Second, func(context.Context, time.Duration) error {
			ai.Find[Rover](w.game, me.ID()).Gold++
			return nil
		})
		w.Expect(fmt.Sprintf("class=Rover do=%[1]s err=repository: save Rover.Gold of %[1]s: not possible in a tick: "+
			"repo.Tick is not a transaction; change db fields inside ai.Atomic(", me.ID()))
		w.Advance(3 * time.Second)
		require.Zero(t, me.Gold)
	})
}

// Two AIs take an avatar from each other while its player sends 100 events a second.
func TestEventsSurviveAChangeOfAI(t *testing.T) {
	for _, trip := range []time.Duration{10 * time.Millisecond, 30 * time.Millisecond} {
		inRoverWorlds(t, func(t *testing.T, w roverWorld) {
			c, me := w.player("flippy", 2)
			ais := []*ai.Repository{w.AI("other"), w.game}
			w.SetLink("game", otpdtest.Link{RoundTrip: trip, Jitter: trip / 4})
			w.SetLink("other", otpdtest.Link{RoundTrip: trip, Jitter: trip / 4})
			sent := int64(0)
			timer := c.Every(10*time.Millisecond, func(context.Context) error { sent++; return me.Step.Send(1) })
			for i := range 200 {
				w.Do(ais[i%2], func(ctx context.Context) error { return ais[i%2].TakeOver(ctx, me.ID()) })
				w.Advance(time.Duration(20+i%20) * time.Millisecond)
			}
			c.Stop(timer)
			w.Advance(time.Second)
			require.Greater(t, sent, int64(700))
			require.Equal(t, sent, me.Steps)
			require.Equal(t, map[do.Channel]bool{c.Session().Channel(): true}, w.callers)
		})
	}
}

func takeZones(zones ...do.Zone) func(ctx context.Context, r *ai.Repository) error {
	return func(ctx context.Context, r *ai.Repository) error {
		taken, err := r.TakeZones(cavern(0).Parent, zones...)
		if err != nil {
			return err
		}
		return taken.Wait(ctx)
	}
}

func TestAnAITakesAZoneWithAllThatComes(t *testing.T) {
	inRoverWorlds(t, func(t *testing.T, w roverWorld) {
		there, outside := w.rover(ai.Place{At: cavern(1), Partition: 1}), w.rover(ai.Place{At: cavern(2), Partition: 2})
		w.SetLink("north", otpdtest.Link{RoundTrip: 20 * time.Millisecond})
		north := w.AI("north")
		var taken ai.Interest
		w.Do(north, func(ctx context.Context) (err error) {
			if taken, err = north.TakeZones(cavern(1).Parent, 1); err == nil {
				err = taken.Wait(ctx)
			}
			require.True(t, north.Runs(there), "when Wait returns")
			return err
		})
		require.False(t, w.game.Runs(there))
		require.Nil(t, ai.Find[Rover](north, outside))
		require.EqualValues(t, 7, ai.Find[RoverAI](north, there).secretAtFirst, "it enters with all values")

		created := w.rover(ai.Place{At: cavern(1), Partition: 3})
		require.NoError(t, ai.Find[Rover](w.game, outside).Move(cavern(1)))
		w.Advance(time.Second)
		require.True(t, north.Runs(created) && north.Runs(outside))

		w.Do(north, func(context.Context) error { return ai.Find[Rover](north, there).Move(cavern(5)) })
		require.NoError(t, taken.Remove())
		late := w.rover(ai.Place{At: cavern(1)})
		w.Advance(time.Second)
		require.True(t, north.Runs(there), "nobody has taken the zone that it went to")
		require.Len(t, ai.In[Rover](north, cavern(1).Parent, 1), 2)
		require.True(t, w.game.Runs(late))
	})
}

// A slow AI's claim must not follow an avatar that has only passed through its zone.
func TestAnAvatarEndsWithTheAIOfItsZone(t *testing.T) {
	inRoverWorlds(t, func(t *testing.T, w roverWorld) {
		c, me := w.player("flippy", 2)
		ais := []*ai.Repository{w.AI("slow", takeZones(1)), w.AI("quick", takeZones(2)), w.AI("third", takeZones(3))}
		w.SetLink("slow", otpdtest.Link{RoundTrip: 80 * time.Millisecond})
		w.SetLink("third", otpdtest.Link{RoundTrip: 10 * time.Millisecond})
		steps := int64(0)
		for round := range 30 {
			for _, zone := range []int{1 + round%3, 1, 1 + round/3%3} {
				steps++
				w.Do(c, func(context.Context) error { return errors.Join(me.Walk.Send(int64(zone)), me.Step.Send(1)) })
				w.Advance(time.Duration(1+round) * time.Millisecond)
			}
			w.Advance(time.Second)
			for i, r := range ais {
				require.Equal(t, me.Location() == cavern(do.Zone(i+1)), r.Runs(me.ID()), "round %d, zone %d", round, i+1)
			}
			require.Equal(t, steps, me.Steps)
		}
	})
}

func TestAZoneCanBeTakenAndWatched(t *testing.T) {
	inRoverWorlds(t, func(t *testing.T, w roverWorld) {
		id := w.rover(ai.Place{At: cavern(1), Partition: 1})
		north := w.AI("north", takeZones(1))
		w.Do(north, func(ctx context.Context) error { return north.SetAI(ctx, id, w.game.Channel()) })
		require.Nil(t, ai.Find[Rover](north, id), "only what arrives is taken")
		watch, err := north.AddInterest(cavern(1).Parent, 1)
		require.NoError(t, err)
		w.Settle()
		require.NotNil(t, ai.Find[Rover](north, id))
		require.False(t, north.Runs(id), "to look is no arrival")
		require.NoError(t, watch.Remove())
		require.Nil(t, ai.Find[Rover](north, id))
		next := w.rover(ai.Place{At: cavern(1)})
		require.True(t, north.Runs(next))
	})
}
