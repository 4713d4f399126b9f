package otpdtest

import (
	"context"
	"errors"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
)

const frame = time.Second / 60

func badLink() Link {
	return Link{RoundTrip: 100 * time.Millisecond, Jitter: 10 * time.Millisecond, Loss: 0.1}
}

// arena is a world with the game of arena_test.go.
type arena struct {
	*World
	t    *testing.T
	game *ai.Repository
	rule func(in Stick) error
}

// ruledAI adds the rule of a test to the game.
type ruledAI struct {
	RunnerAI
	a *arena
}

func (r *ruledAI) OnStick(in Stick) error {
	return errors.Join(r.RunnerAI.OnStick(in), r.a.rule(in))
}

func newArena(t *testing.T, options ...Option) *arena {
	a := &arena{t: t, rule: func(Stick) error { return nil }}
	a.World = New(t, a.classes(&a.game), options...)
	a.game = a.AI("game", buildArena)
	return a
}

func (a *arena) classes(repo **ai.Repository) *do.Registry {
	r, err := arenaClasses(func() *ruledAI {
		return &ruledAI{RunnerAI: RunnerAI{repo: *repo, past: ai.History[Body]{Between: between}}, a: a}
	})
	require.NoError(a.t, err)
	return r
}

type runner struct {
	*client.Predictor[Body, Stick]
	a           *arena
	c           *client.Repository
	me          *Runner
	view        client.Interest
	inputs      uint32
	corrections int
}

// join connects a player with a new avatar.
func (a *arena) join(name string, x, y float32, l Link) *runner {
	avatar := do.New[ruledAI]()
	avatar.Body = Body{X: x, Y: y}
	return a.joinAs(name, avatar, &avatar.Runner, l)
}

func (a *arena) joinAs(name string, avatar any, r *Runner, l Link) *runner {
	zone, _ := arenaGrid().ZoneAt(float64(r.Body.X), float64(r.Body.Y))
	a.Do(a.game, func(ctx context.Context) error {
		return a.game.CreateWait(ctx, avatar, ai.Place{At: do.Location{Parent: arenaID(), Zone: zone}})
	})
	return a.play(name, r.ID(), l)
}

// play connects a player, who gets an avatar that is there.
func (a *arena) play(name string, id do.ID, l Link) *runner {
	a.SetLink(name, l)
	p := &runner{a: a, c: a.Client(name, a.LetIn)}
	a.Do(a.game, func(ctx context.Context) error { return a.game.SetOwner(ctx, id, p.c.Session().Channel()) })
	a.Do(p.c, func(ctx context.Context) (err error) {
		if p.me, err = client.AwaitOwn[Runner](ctx, p.c); err != nil {
			return err
		}
		p.view, err = p.c.Follow(&p.me.Object, 0)
		require.NoError(a.t, err)
		return p.view.Wait(ctx)
	})
	a.Advance(time.Second)
	var err error
	p.Predictor, err = client.Predict(p.c, &p.me.Stick, Step)
	require.NoError(a.t, err)
	p.Between, p.Corrected = between, func(_, _ Body) { p.corrections++ }
	return p
}

// press gives the inputs of one frame.
func (p *runner) press(in Stick) {
	for range p.Due() {
		require.NoError(p.a.t, p.Input(in))
		p.inputs++
	}
}

// hold plays frames with one input.
func (p *runner) hold(in Stick, d time.Duration) {
	for range d / frame {
		p.press(in)
		p.a.Advance(frame)
	}
}

// rest waits, and checks that the server has used all inputs and agrees with the prediction.
func (p *runner) rest() {
	p.a.t.Helper()
	p.a.Advance(2 * time.Second)
	require.Equal(p.a.t, p.inputs, p.me.Body.Input)
	require.Equal(p.a.t, p.me.Body, p.Value())
	p.a.Advance(time.Second) // for a correction that Value has just noticed
	require.Equal(p.a.t, p.me.Body, p.Shown())
}

func TestPredictedWalkAnswersAtOnceAndIsNeverCorrected(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		a := newArena(t, Seed(seed))
		a.SetLink("game", Link{RoundTrip: 10 * time.Millisecond})
		var used, given []time.Time // an input's Seen serves as its name
		a.rule = func(in Stick) error { used = append(used, in.Seen.UTC()); return nil }
		p := a.join("flippy", 0, 0, badLink())
		zones := map[do.Zone]bool{}
		for i := range 600 {
			in, before := Stick{X: 1, Y: int8(i / 100 % 2), Seen: a.Now().UTC()}, p.Shown()
			for p.press(in); len(given) < int(p.inputs); {
				given = append(given, in.Seen)
			}
			a.Advance(frame)
			require.InDelta(t, 0.085, p.Shown().X-before.X, 0.001, "frame %d: half a step, from the first one on", i)
			zones[p.me.Location().Zone] = true
		}
		require.Greater(t, p.Value().X-p.me.Body.X, float32(0.4), "it is ahead of the server")
		p.rest()
		require.Zero(t, p.corrections)
		require.Len(t, given, 300)
		require.Equal(t, given, used, "each once, in order")
		require.Greater(t, len(zones), 5)
	}
}

func TestCorrectionIsEased(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	p := a.join("flippy", 0, 0, badLink())
	p.hold(Stick{X: 1}, time.Second)
	a.Do(a.game, func(context.Context) error {
		r := ai.FindAll[RunnerAI](a.game)[0]
		r.Body = Body{X: r.Body.X, Y: 3} // a push, which also replaces the member Input
		return nil
	})
	var ys []float32
	for range 60 {
		before := p.Shown()
		p.hold(Stick{X: 1}, frame)
		require.InDelta(t, 0.085, p.Shown().X-before.X, 0.001, "it walks on evenly")
		if y := p.Shown().Y; y > 0.01 && y < 2.99 {
			require.EqualValues(t, 3, p.Value().Y)
			ys = append(ys, y)
		}
	}
	require.InDeltaSlice(t, []float32{0.5, 1, 1.5, 2, 2.5}, ys, 0.01)
	p.rest()
	require.Equal(t, 1, p.corrections)
}

func TestClientThatSendsTooFastIsNotFaster(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]func(used uint32) uint32{
		"in order":            func(used uint32) uint32 { return used + 1 },
		"with gaps":           func(used uint32) uint32 { return used + 1000 },
		"half the way around": func(used uint32) uint32 { return used + 1 + 1<<31 },
		"all the way around":  func(used uint32) uint32 { return used + 1<<31 - 1 },
	} {
		a := newArena(t)
		steps := 0
		a.rule = func(Stick) error { steps++; return nil }
		p := a.join("cheat", -90, 0, Link{})
		for range 600 {
			p.me.Stick.First, p.me.Stick.Inputs = first(p.me.Body.Input), make([]Stick, 128)
			require.NoError(t, p.me.Save())
			a.Advance(frame)
		}
		require.InDelta(t, 300+15, steps, 1, "%s: ten seconds, and the half second that it had saved up", name)
	}
}

func TestPredictorStopsInAStallAndCatchesUp(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	good := Link{RoundTrip: 100 * time.Millisecond}
	p := a.join("flippy", -90, 0, good)
	p.hold(Stick{X: 1}, time.Second)
	a.SetLink("flippy", Link{RoundTrip: good.RoundTrip, Loss: 1})
	p.hold(Stick{X: 1}, 3*time.Second)
	require.EqualValues(t, 30, p.inputs-p.me.Body.Input)
	require.ErrorIs(t, p.Input(Stick{}), client.ErrAhead)
	a.SetLink("flippy", good)
	p.hold(Stick{X: 1}, 6*time.Second)
	require.LessOrEqual(t, p.inputs-p.me.Body.Input, uint32(11), "the AI's backlog has shrunk, although the player never stood")
	p.rest()
	require.Zero(t, p.corrections)
}

func TestInputsCountOnceWhileTheAIChanges(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		a := newArena(t, Seed(seed))
		var other *ai.Repository
		other, err := ai.Connect(a.Context("other"), ai.Config{Registry: a.classes(&other)})
		require.NoError(t, err)
		a.Do(other, func(ctx context.Context) error { return other.SetOwner(ctx, arenaID(), other.Channel()) }) // for the grid
		p := a.join("flippy", -90, 0, badLink())
		a.SetLink("game", Link{RoundTrip: 60 * time.Millisecond})
		a.SetLink("other", Link{RoundTrip: 6 * time.Millisecond})
		shots := int32(0)
		for i := range 40 {
			next := []*ai.Repository{other, a.game}[i%2]
			require.NoError(t, next.Do(func(ctx context.Context) error { return next.TakeOver(ctx, p.me.ID()) }))
			before := p.inputs
			p.hold(Stick{X: 1, Fire: i%4 < 2}, 350*time.Millisecond)
			if i%4 < 2 {
				shots += int32(p.inputs - before)
			}
		}
		p.rest()
		require.Greater(t, p.inputs, uint32(380))
		require.Equal(t, shots, p.me.Shots)
		require.Zero(t, p.corrections)
	}
}

func TestFailedInputCountsAsUsed(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	failures := 0
	a.rule = func(in Stick) error {
		if in.Fire {
			failures++
			return errors.New("it jams")
		}
		return nil
	}
	a.Expect("it jams")
	p := a.join("flippy", 0, 0, badLink())
	for _, in := range []Stick{{X: 1}, {X: 1, Fire: true}, {X: 1, Fire: true}, {X: 1}} {
		require.NoError(t, p.Input(in))
		p.inputs++
	}
	require.ErrorContains(t, p.Input(Stick{X: 2}), "out of range")
	p.rest()
	require.Equal(t, 2, failures)
	require.InDelta(t, 0.34, p.me.Body.X, 0.001)
	require.Zero(t, p.me.Shots)
}

func TestEdgeOfTheGridIsAWall(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	p := a.join("flippy", 98, 0, badLink())
	p.hold(Stick{X: 1}, 2*time.Second)
	p.rest()
	require.InDelta(t, 101, p.me.Body.X, 0.17, "the last cell, and its hysteresis")
}

func TestNextOwnerStartsFromTheServersValue(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	first := a.join("first", 0, 0, badLink())
	first.hold(Stick{X: 1}, time.Second)
	first.rest()
	next := a.play("next", first.me.ID(), badLink())
	require.ErrorIs(t, first.Input(Stick{X: 1}), do.ErrDetached)
	next.inputs = first.inputs
	next.hold(Stick{Y: 1}, time.Second)
	next.rest()
	require.Zero(t, next.corrections)
	require.InDelta(t, 5.1, next.me.Body.X, 0.001)
	require.InDelta(t, 5.1, next.me.Body.Y, 0.001)

	_, err := client.Predict(next.c, &next.me.Stick, func(s Stick, _ Stick) Stick { return s })
	require.ErrorContains(t, err, "Runner.Body is a otpdtest.Body")
	_, err = client.Predict(next.c, &do.New[Runner]().Stick, Step)
	require.ErrorIs(t, err, do.ErrDetached)
}

func TestClientWithShorterStructsPredicts(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	id := a.join("first", 0, 0, Link{}).me.ID()

	type Stick struct {
		X, Y int8 `do:"min=-1,max=1"`
	}
	type Body struct {
		X, Y  float32 `do:"as=int32,scale=100"`
		At    time.Time
		Input uint32
	}
	type Runner struct {
		do.Object
		Stick do.Input[Stick] `do:"rate=30"`
		Body  Body            `do:"required,broadcast,position,predicted"`
	}
	classes := do.NewRegistry()
	require.NoError(t, classes.Class(Runner{}))
	c, err := client.Dial(a.Context("old"), "", client.Config{Registry: classes})
	require.NoError(t, err)
	a.Do(c, func(ctx context.Context) error { return a.LetIn(ctx, c) })
	a.Do(a.game, func(ctx context.Context) error { return a.game.SetOwner(ctx, id, c.Session().Channel()) })
	me := client.Find[Runner](c, id)
	p, err := client.Predict(c, &me.Stick, func(b Body, in Stick) Body { b.X += float32(in.X) * 5 / 30; return b })
	require.NoError(t, err)
	require.NoError(t, errors.Join(p.Input(Stick{X: 1}), p.Input(Stick{X: 1})))
	require.InDelta(t, 0.34, p.Value().X, 0.001)
	a.Advance(time.Second)
	require.InDelta(t, 0.34, me.Body.X, 0.001)
}

// takerAI has no handler for its inputs.
type takerAI struct{ Runner }

// newTakers returns an arena whose AI takes inputs in a function that start runs, and a player.
func newTakers(t *testing.T, start func(a *arena, take func())) (*arena, *runner) {
	classes, err := arenaClasses(func() *takerAI { return &takerAI{} })
	require.NoError(t, err)
	a := &arena{World: New(t, classes), t: t}
	a.game = a.AI("game", buildArena)
	start(a, func() {
		for _, r := range ai.FindAll[takerAI](a.game) {
			for in := range r.Stick.Take() {
				r.Body = Step(r.Body, in)
			}
			require.NoError(t, a.game.Walk(&r.Object))
		}
	})
	avatar := do.New[takerAI]()
	return a, a.joinAs("flippy", avatar, &avatar.Runner, badLink())
}

func TestTickTakesInputs(t *testing.T) {
	t.Parallel()
	a, p := newTakers(t, func(a *arena, take func()) {
		a.game.Tick(50*time.Millisecond, func(context.Context, time.Duration) error { take(); return nil })
	})
	p.hold(Stick{X: 1}, 5*time.Second)
	require.EqualValues(t, 150, p.inputs)
	a.SetLink("game", Link{RoundTrip: 400 * time.Millisecond}) // ticks are merged
	p.hold(Stick{Y: 1}, 5*time.Second)
	p.rest()
	require.Zero(t, p.corrections)
	require.Empty(t, slices.Collect(p.me.Stick.Take()), "a client takes none")
}

func TestInputsOfAnUndoneHandlerAreTakenAgain(t *testing.T) {
	t.Parallel()
	runs := 0
	_, p := newTakers(t, func(a *arena, take func()) {
		a.Expect("undone")
		a.game.Every(25*time.Millisecond, func(context.Context) error {
			take()
			if runs++; runs%2 == 0 {
				return errors.New("undone")
			}
			return nil
		})
	})
	p.hold(Stick{X: 1}, 10*time.Second)
	require.EqualValues(t, 300, p.inputs, "they count against the rate only once")
	p.rest()
	require.Zero(t, p.corrections)
}

func TestShotHitsWhatTheShooterSaw(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name  string
		delay time.Duration // of the shooter's smoother
		lies  bool          // it names the present
		hits  int32
	}{
		{"rewound", 200 * time.Millisecond, false, 1},
		{"not rewound", 200 * time.Millisecond, true, 0},
		{"too long ago", 700 * time.Millisecond, false, 0},
	} {
		a := newArena(t)
		shooter, target := a.join("shooter", 0, 0, badLink()), a.join("target", -6, 5, badLink())
		seen := client.Find[Runner](shooter.c, target.me.ID())
		smooth := client.Smoother[Body]{Between: between, Delay: c.delay}
		for range 180 {
			target.hold(Stick{X: 1}, frame)
			now, _, _ := shooter.c.Now()
			smooth.Add(seen.Body.At, now, seen.Body)
			if drawn, _, ok := smooth.At(now); ok && shooter.inputs == 0 && math.Abs(float64(drawn.X)) < 0.1 {
				if !c.lies {
					now = now.Add(-c.delay)
				}
				shooter.press(Stick{Fire: true, Seen: now})
			}
		}
		require.EqualValues(t, 1, shooter.me.Shots, c.name)
		require.Equal(t, c.hits, target.me.Hits, c.name)
	}
}

// Two players who see a vehicle take turns. Each is thrown out while inputs are on their way.
func TestInputsOfAFormerOwnerAreForgotten(t *testing.T) {
	t.Parallel()
	a := newArena(t)
	players := []*runner{a.join("ann", 0, 0, badLink()), a.join("bob", 0, 0, badLink())}
	car := do.New[ruledAI]()
	a.Do(a.game, func(ctx context.Context) error {
		return a.game.CreateWait(ctx, car, ai.Place{At: players[0].me.Location()})
	})
	a.Advance(time.Second)
	for _, p := range players {
		var err error
		p.me = client.Find[Runner](p.c, car.ID())
		p.Predictor, err = client.Predict(p.c, &p.me.Stick, Step)
		require.NoError(t, err)
	}
	give := func(to do.Channel) {
		a.Do(a.game, func(ctx context.Context) error { return a.game.SetOwner(ctx, car.ID(), to) })
		a.Advance(2 * time.Second)
	}
	for turn, who := range []int{0, 1, 0, 0, 1, 0} {
		p, from, way := players[who], car.Body.X, int8(1-2*(turn%2))
		give(p.c.Session().Channel())
		p.Due() // frames without an input, so that none are made up for
		p.hold(Stick{X: way}, time.Second)
		require.InDelta(t, from+4.5*float32(way), car.Body.X, 1, "turn %d", turn)
		give(do.Channel{})
		require.Equal(t, p.me.Body, p.Value(), "turn %d", turn)
	}
}

// Inputs that the network has held up are used at once, so their results have the same timestamp.
func TestHistoryAndSmootherAgreeAfterABurst(t *testing.T) {
	t.Parallel()
	past, smooth := ai.History[Body]{Between: between}, client.Smoother[Body]{Between: between, Delay: 200 * time.Millisecond}
	b := Body{At: time.Unix(1000, 0)}
	for i := range 100 {
		b.At = b.At.Add(time.Second / 30)
		for range []int{1, 1, 1, 0, 0, 3, 1}[i%7] {
			b = Step(b, Stick{X: 1})
			past.Add(b.At, b)
			smooth.Add(b.At, b.At, b)
		}
		drawn, _, _ := smooth.At(b.At)
		then, _ := past.At(b.At.Add(-smooth.Delay), b.At)
		require.InDelta(t, drawn.X, then.X, 0.001, "step %d", i)
	}
}
