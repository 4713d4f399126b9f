package otpdtest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

// track is an arena with DirectSteps, whose game has a role. A second process watches, and so has what the State has.
type track struct {
	*arena
	watcher        *ai.Repository
	walker, viewer *runner
}

func newTrack(t *testing.T, options ...Option) *track {
	k := &track{arena: &arena{t: t, rule: func(Stick) error { return nil }}}
	k.World = New(t, k.classes(&k.game), append(options, DirectSteps())...)
	k.startGame("game")
	k.Do(k.game, func(ctx context.Context) error { return buildArena(ctx, k.game) })

	k.watcher = k.AI("watcher")
	k.Do(k.watcher, func(context.Context) error {
		_, err := k.watcher.AddInterest(arenaID(), cellAt(1, 1).Zone)
		return err
	})
	k.viewer = k.join("viewer", 1, 1, Link{})
	k.walker = k.join("walker", 0.5, 0.5, Link{})
	return k
}

func (k *track) startGame(name string) {
	var err error
	k.game, err = ai.Connect(k.Context(name), ai.Config{Registry: k.classes(&k.game), Role: "track"})
	require.NoError(k.t, err)
	k.Do(k.game, func(context.Context) error { return nil })
}

func (k *track) in(r *ai.Repository) *Runner { return ai.Find[Runner](r, k.walker.me.ID()) }
func (k *track) seen() Body                  { return client.Find[Runner](k.viewer.c, k.walker.me.ID()).Body }

// getAhead walks until the viewer has seen two steps that the State lacks.
func (k *track) getAhead() {
	k.walker.hold(Stick{X: 1}, 400*time.Millisecond)
	for i := 0; k.seen().Input < k.in(k.watcher).Body.Input+2; i++ {
		require.Less(k.t, i, 20, "the steps do not bypass the State")
		k.walker.hold(Stick{X: 1}, frame)
	}
}

// requireAgreement waits, and checks that everybody has the same body.
func (k *track) requireAgreement() Body {
	k.t.Helper()
	k.Advance(5 * time.Second)

	body := k.seen()
	require.InDelta(k.t, body.X, k.in(k.watcher).Body.X, 0.005) // an AI does not round its own values
	require.Equal(k.t, body.Input, k.in(k.watcher).Body.Input)
	require.Equal(k.t, body, k.walker.me.Body)
	return body
}

// requireAllSteps checks that each input has moved the walker once.
func (k *track) requireAllSteps() {
	k.t.Helper()
	require.InDelta(k.t, 0.5+0.17*float64(k.walker.inputs), k.requireAgreement().X, 0.001)
}

// atBothIntervals runs a test with the shortest and the longest time between reports.
func atBothIntervals(t *testing.T, test func(*testing.T, Option)) {
	t.Parallel()
	t.Run("default", func(t *testing.T) { test(t, DirectSteps()) })
	t.Run("1s", func(t *testing.T) { test(t, ReportEvery(time.Second)) })
}

func TestViewersGetEachStepAndOtherProcessesOneWithin100ms(t *testing.T) {
	t.Parallel()
	k := newTrack(t)

	var made, stored []uint32
	for i := range 90 {
		k.walker.hold(Stick{X: 1}, frame)
		require.Equal(t, k.in(k.game).Body.Input, k.seen().Input)

		made = append(made, k.seen().Input)
		stored = append(stored, k.in(k.watcher).Body.Input)
		require.GreaterOrEqual(t, stored[i], made[max(0, i-6)], "frame %d", i)
	}

	require.Less(t, len(slices.Compact(stored)), len(slices.Compact(made))*2/5)
	k.requireAllSteps()
}

func TestNewViewerGetsTheStepThatTheStateLacks(t *testing.T) { atBothIntervals(t, addViewer) }

func addViewer(t *testing.T, interval Option) {
	k := newTrack(t, interval)
	late := k.join("late", 80, 80, Link{})
	k.getAhead()

	k.Do(k.game, func(context.Context) error {
		ai.Find[Runner](k.game, late.me.ID()).Body = Body{X: 2, Y: 2}
		return nil
	})
	require.Equal(t, k.requireAgreement(), client.Find[Runner](late.c, k.walker.me.ID()).Body)
}

func TestNoStepUndoesTheTeleportOfAnotherProcess(t *testing.T) { atBothIntervals(t, teleportWalker) }

func teleportWalker(t *testing.T, interval Option) {
	for _, lag := range []time.Duration{0, 20 * time.Millisecond} {
		k := newTrack(t, interval)
		k.SetLink("game", Link{RoundTrip: lag})
		k.getAhead()

		k.Do(k.watcher, func(context.Context) error {
			k.in(k.watcher).Body.Y = 8
			return nil
		})
		for range 20 {
			k.walker.hold(Stick{X: 1}, frame)
			require.EqualValues(t, 8, k.seen().Y)
		}

		k.walker.rest()
		require.EqualValues(t, 8, k.requireAgreement().Y)
	}
}

func TestUpdateOfTheGameTakesNoStepBack(t *testing.T) { atBothIntervals(t, updateTrack) }

func updateTrack(t *testing.T, interval Option) {
	for _, shards := range []int{1, 3} {
		k := newTrack(t, interval, Shards(shards))
		k.getAhead()

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := k.game.Run(ended); err != nil {
			require.ErrorIs(t, err, context.Canceled)
		}
		k.walker.hold(Stick{X: 1}, 100*time.Millisecond)
		k.startGame("next")

		k.requireAllSteps()
	}
}

func TestCrashOfTheGameTakesBackOnlyTheLastPlainSteps(t *testing.T) {
	t.Parallel()
	k := newTrack(t)
	k.walker.hold(Stick{X: 1, Fire: true}, 200*time.Millisecond)
	shots := k.walker.inputs
	k.getAhead()
	shown := k.seen()

	k.Kill("game")
	k.Advance(time.Second)
	require.Equal(t, k.in(k.watcher).Body, k.seen(), "viewers are corrected")
	require.InDelta(t, shown.Input, k.seen().Input, 3)

	k.startGame("next")
	k.walker.rest()
	k.requireAgreement()
	require.EqualValues(t, shots, k.walker.me.Shots)
}

func TestShotOnItsWayToACrashingGameCountsOnce(t *testing.T) { atBothIntervals(t, shootDuringCrash) }

func shootDuringCrash(t *testing.T, interval Option) {
	k := newTrack(t, interval)
	k.SetLink("game", Link{RoundTrip: 20 * time.Millisecond})
	k.getAhead()

	require.NoError(t, k.walker.Input(Stick{Fire: true}))
	k.Advance(time.Millisecond)
	k.Kill("game")
	k.startGame("next")

	k.requireAgreement()
	require.EqualValues(t, 1, k.walker.me.Shots)
}

func TestTakeOverTakesNoStepBack(t *testing.T) { atBothIntervals(t, takeWalkerOver) }

func takeWalkerOver(t *testing.T, interval Option) {
	k := newTrack(t, interval)
	k.Do(k.watcher, func(ctx context.Context) error { return k.watcher.SetOwner(ctx, arenaID(), k.watcher.Channel()) })
	k.SetLink("game", Link{RoundTrip: 20 * time.Millisecond})
	k.getAhead()
	shown := k.seen()

	k.Do(k.watcher, func(ctx context.Context) error {
		err := k.watcher.TakeOver(ctx, k.walker.me.ID())
		require.GreaterOrEqual(t, k.in(k.watcher).Body.Input, shown.Input)
		return err
	})
	k.walker.hold(Stick{X: 1}, 300*time.Millisecond)
	k.requireAllSteps()
}

func TestDirectInputsEndWithTheirOwner(t *testing.T) { atBothIntervals(t, changeWalkersOwner) }

func changeWalkersOwner(t *testing.T, interval Option) {
	k := newTrack(t, interval)
	k.getAhead()
	for range 28 { // more than the rate allows at once
		require.NoError(t, k.walker.Input(Stick{Y: 1}))
		k.walker.inputs++
	}
	k.Advance(time.Millisecond)
	shown := k.seen()
	require.Less(t, shown.Input, k.walker.inputs)

	k.Do(k.watcher, func(ctx context.Context) error {
		return k.watcher.SetOwner(ctx, k.walker.me.ID(), k.viewer.c.Session().Channel())
	})
	k.Advance(2 * time.Second)

	shown.Input = k.walker.inputs
	require.Equal(t, shown, k.seen(), "no step is taken back, and the waiting ones are skipped")
}

func TestInputsGoOnAfterMoreDirectOnesThanSerialsCanTell(t *testing.T) {
	t.Parallel()
	k := newTrack(t)
	k.getAhead()

	for range overHalfARound {
		require.NoError(t, k.walker.Input(Stick{}))
		k.walker.inputs++
		k.Advance(34 * time.Millisecond)
	}
	k.walker.rest()

	k.walker.hold(Stick{Y: 1}, 100*time.Millisecond)
	k.walker.rest()
	k.requireAgreement()
}

// Drifter has a stored position.
type Drifter struct {
	do.Object
	Pos Point `do:"required,db,latest,save=10s,broadcast,position"`
}

func TestRowGetsTheLastStepOfAnObjectThatIsUnloaded(t *testing.T) { atBothIntervals(t, unloadDrifter) }

func unloadDrifter(t *testing.T, interval Option) {
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(classes.Class(Arena{}), classes.Class(Drifter{})))
	w := New(t, classes, interval)
	game, other := w.AI("game", buildArena), w.AI("other")

	var id do.ID
	w.Do(game, func(ctx context.Context) (err error) {
		id, err = game.CreateStored(ctx, &Drifter{Pos: Point{X: 1, Y: 1}}, ai.Place{})
		require.NoError(t, err)

		_, err = game.Activate(ctx, id, ai.Place{At: cellAt(1, 1)})
		return err
	})

	w.Do(other, func(context.Context) error {
		_, err := other.AddInterest(arenaID(), cellAt(1, 1).Zone)
		return err
	})

	var last Point
	ai.TickEach(game, 10*time.Millisecond, func(_ context.Context, d *Drifter, _ time.Duration) error {
		d.Pos.X += 0.01
		last = d.Pos
		return nil
	})
	w.Advance(555 * time.Millisecond)
	require.Greater(t, last.X, ai.Find[Drifter](other, id).Pos.X, "the State lacks the last steps")

	w.Do(other, func(ctx context.Context) error { return other.Unload(ctx, id) })
	w.Advance(time.Second)
	w.Do(other, func(ctx context.Context) error {
		row, err := ai.Load[Drifter](ctx, other, id)
		require.NoError(t, err)
		require.Equal(t, last, row.Object.Pos)
		return nil
	})
}

func TestWhatATickHasDoneForAnInputIsNotRepeatedAfterACrash(t *testing.T) {
	t.Parallel()
	for _, atomic := range []bool{false, true} {
		classes := do.NewRegistry()
		require.NoError(t, errors.Join(classes.Class(Arena{}), classes.Class(Runner{})))
		a := &arena{World: New(t, classes, DirectSteps()), t: t}
		victim, shooter := do.New[Runner](), do.New[Runner]()

		hit := func(context.Context) error {
			ai.Find[Runner](a.game, victim.ID()).Hits++
			return nil
		}
		start := func(name string) {
			var err error
			a.game, err = ai.Connect(a.Context(name), ai.Config{Registry: classes, Role: "track"})
			require.NoError(t, err)
			a.Do(a.game, func(context.Context) error { return nil })

			ai.TickEach(a.game, frame, func(ctx context.Context, r *Runner, _ time.Duration) error {
				for in := range r.Stick.Take() {
					r.Body = Step(r.Body, in)
					if in.Fire && atomic {
						return ai.Atomic(ctx, hit)
					} else if in.Fire {
						return hit(ctx)
					}
				}
				return nil
			})
		}

		start("game")
		a.Do(a.game, func(ctx context.Context) error { return buildArena(ctx, a.game) })
		other, p := a.joinAs("victim", victim, victim, Link{}), a.joinAs("shooter", shooter, shooter, Link{})
		p.hold(Stick{X: 1}, 500*time.Millisecond)
		a.Advance(200 * time.Millisecond)
		require.NoError(t, p.Input(Stick{Fire: true}))
		a.Advance(2 * frame)
		require.EqualValues(t, 1, other.me.Hits)

		a.Kill("game")
		start("next")
		a.Advance(time.Second)
		require.EqualValues(t, 1, other.me.Hits, "inside Atomic: %t", atomic)
	}
}

type Stroller struct {
	do.Object `do:"subclasses"`
	Pos       Point `do:"required,latest,broadcast,position"`
}

type Pitfall struct {
	do.Object
	Covered bool `do:"required,hidden"`
}

// Prowler is a Stroller that can hide.
type Prowler struct {
	Stroller
	Crouches bool `do:"required,hidden"`
}

func TestOnlyStepsThatCanBeHiddenPassTheState(t *testing.T) {
	t.Parallel()
	classes := do.NewRegistry()
	require.NoError(t, errors.Join(
		classes.Class(Arena{}), classes.Class(Stroller{}), classes.Class(Prowler{}), classes.Class(Pitfall{}),
	))
	w := New(t, classes, DirectSteps())
	game, other := w.AI("game", buildArena), w.AI("other")

	free, trapped, prowler, pitfall := &Stroller{}, &Stroller{}, &Prowler{}, &Pitfall{}
	w.Do(game, func(ctx context.Context) error {
		for _, o := range []any{free, prowler, pitfall} {
			require.NoError(t, game.CreateWait(ctx, o, ai.Place{At: cellAt(1, 1)}))
		}
		return game.CreateWait(ctx, trapped, ai.Place{At: do.Location{Parent: pitfall.ID(), Zone: 1}})
	})
	w.Do(other, func(context.Context) error {
		_, err := other.AddInterest(arenaID(), cellAt(1, 1).Zone)
		require.NoError(t, err)

		_, err = other.AddInterest(pitfall.ID(), 1)
		return err
	})

	ai.TickEach(game, 10*time.Millisecond, func(_ context.Context, d *Stroller, _ time.Duration) error {
		d.Pos.X += 0.01
		return nil
	})
	w.Advance(555 * time.Millisecond)

	stateLags := func(d *Stroller) bool { return d.Pos.X > ai.Find[Stroller](other, d.ID()).Pos.X }
	require.True(t, stateLags(free))
	require.False(t, stateLags(trapped))
	require.False(t, stateLags(&prowler.Stroller))
	require.Positive(t, prowler.Pos.X)
}
