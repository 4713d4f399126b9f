package waking

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
)

func (w *world) spawnDeer() {
	w.onWake = func(zone do.Zone) error { return w.repo.Create(&deerAI{Deer{Pos: middle(zone)}, w}, cell(zone)) }
}

// walker is a deer, a wagon or a drill.
type walker struct {
	*do.Object
	pos *Spot
}

// gait is a way in which game code has an object walk east, at half a cell a second.
type gait struct {
	loop string // TickEach, Tick or timer
	step func(ctx context.Context, w *world, x walker) error
}

func walk(_ context.Context, w *world, x walker) error {
	x.pos.X += 5
	return w.repo.Walk(x.Object)
}

func setPosition(_ context.Context, _ *world, x walker) error {
	x.pos.X += 5
	return nil
}

func lookAndWalk(ctx context.Context, w *world, x walker) error {
	ai.Near[Machine](w.repo, x.Object, 6)
	return walk(ctx, w, x)
}

var gaits = map[string]gait{
	"TickEach":              {"TickEach", walk},
	"Tick":                  {"Tick", walk},
	"timer":                 {"timer", walk},
	"timer without Walk":    {"timer", setPosition},
	"timer that looks, too": {"timer", lookAndWalk},
	"timer after a wait": {"timer", func(ctx context.Context, w *world, x walker) error {
		if err := w.repo.Sleep(ctx, time.Millisecond); err != nil {
			return err
		}
		return walk(ctx, w, x)
	}},
	"Atomic without Walk": {"TickEach", func(ctx context.Context, w *world, x walker) error {
		return ai.Atomic(ctx, func(ctx context.Context) error { return setPosition(ctx, w, x) })
	}},
	"Atomic that looks, too": {"TickEach", func(ctx context.Context, w *world, x walker) error {
		return ai.Atomic(ctx, func(ctx context.Context) error { return lookAndWalk(ctx, w, x) })
	}},
}

// start has all objects of a type walk. It returns what has to be called for each of them.
func start[T any](w *world, g gait, as func(*T) walker) func(*T) {
	step := func(ctx context.Context, obj *T) error { return g.step(ctx, w, as(obj)) }

	switch g.loop {
	case "TickEach":
		each(w, step)
	case "Tick":
		all(w, step)
	default:
		return func(obj *T) {
			w.repo.Every(time.Second, func(ctx context.Context) error { return step(ctx, obj) }).For(as(obj).Object)
		}
	}
	return func(*T) {}
}

func TestAnimalsStopAtTheEdgeOfWhatIsAwake(t *testing.T) {
	for name, g := range gaits {
		play(t, name, func(t *testing.T, w *world) {
			w.spawnDeer()
			w.onDeer = start(w, g, func(d *Deer) walker { return walker{&d.Object, &d.Pos} })
			w.visit("ann", 50)
			w.Advance(20 * time.Second)
			w.Kill("ann")

			w.comesToRest()
			require.Subset(t, span(48, 52), w.woken())
			require.Contains(t, w.woken(), do.Zone(52))
		})
	}
}

// The rest of such a loop may move the players.
func TestAnimalAtTheEdgeDoesNotStopALoopThatReturnsErrors(t *testing.T) {
	w := newWorld(t, Drill{})
	w.spawnDeer()
	w.visit("ann", 50)

	failed := 0
	w.repo.Tick(200*time.Millisecond, func(ctx context.Context, _ time.Duration) error {
		for _, d := range ai.FindAll[Deer](w.repo) {
			if err := walk(ctx, w, walker{&d.Object, &d.Pos}); err != nil {
				failed++
				return err
			}
		}
		return nil
	})
	w.Advance(10 * time.Second)

	require.Equal(t, span(49, 52), w.woken())
	require.Equal(t, 1, failed, "only the step that has woken a zone")
}

func TestACaravanArrives(t *testing.T) {
	for name, g := range gaits {
		play(t, name, func(t *testing.T, w *world) {
			wagon := &Wagon{Pos: middle(50)}
			w.create(wagon, cell(50))
			start(w, g, func(x *Wagon) walker { return walker{&x.Object, &x.Pos} })(wagon)

			w.Advance(time.Minute)
			require.Greater(t, wagon.Location().Zone, do.Zone(65))
			require.Less(t, len(w.awake()), 8)
		})
	}
}

func TestWalkersKeepOnlySoManyZonesAwake(t *testing.T) {
	w := newWorld(t, Drill{})
	w.Expect("persistent objects of the class Wagon walk where nobody is")
	w.run(func(context.Context) error {
		for i := range do.Zone(150) {
			require.NoError(t, w.repo.Create(&Wagon{Pos: middle(15 * i)}, cell(15*i)))
		}
		return nil
	})
	drill := &Drill{Pos: middle(2500)}
	w.create(drill, cell(2500))

	start(w, gaits["TickEach"], func(x *Wagon) walker { return walker{&x.Object, &x.Pos} })
	start(w, gaits["TickEach"], func(x *Drill) walker { return walker{&x.Object, &x.Pos} })
	w.Advance(12 * time.Second)

	for range 10 {
		w.Advance(time.Second)
		require.LessOrEqual(t, len(w.awake()), aicore.MaxWalkerZones+3)
	}
	require.NotEmpty(t, ai.FindAll[Wagon](w.repo), "zones that sleep make room for others")
	require.Greater(t, drill.Location().Zone, do.Zone(2506), "another class has its own limit")
}

func TestWhatAGameLoopCreatesDoesNotSpread(t *testing.T) {
	for name, loop := range map[string]func(*world, machineCode){"TickEach": each[Machine], "Tick": all[Machine]} {
		play(t, name, func(t *testing.T, w *world) {
			loop(w, func(_ context.Context, m *Machine) error {
				next := m.Location().Zone + 1
				return w.repo.Create(&deerAI{Deer{Pos: middle(next)}, w}, cell(next))
			})
			w.visit("ann", 50)
			w.Advance(10 * time.Second)
			w.Kill("ann")

			w.comesToRest()
			require.Equal(t, span(49, 52), w.woken())
		})
	}
}

func TestAnimalsThatStayInTheirCellsComeToRest(t *testing.T) {
	play(t, "", func(t *testing.T, w *world) {
		handlers["timer"](w, func(ctx context.Context, m *Machine) error {
			m.Pos.Y = 0.5 - m.Pos.Y
			return w.looks(ctx, m)
		})
		w.visit("ann", 50)
		w.Advance(10 * time.Second)
		w.Kill("ann")

		w.comesToRest()
		require.Equal(t, span(48, 52), w.woken())
	})
}

func TestACaravanThatLooksSetsOutAfterItsHolderHasGone(t *testing.T) {
	w := newWorld(t, Drill{})
	wagon := &Wagon{Pos: Spot{X: middle(50).X - 4}}
	w.create(wagon, cell(50))
	w.Advance(2500 * time.Millisecond)
	start(w, gaits["timer that looks, too"], func(x *Wagon) walker { return walker{&x.Object, &x.Pos} })(wagon)

	w.Advance(20 * time.Second)
	require.Greater(t, wagon.Location().Zone, do.Zone(55))
}

func TestWhatIsCreatedAfterACommitIsNotLostAndDoesNotSpread(t *testing.T) {
	for _, name := range []string{"timer", "OnGenerate", "Do in OnZoneWake"} {
		play(t, name, func(t *testing.T, w *world) {
			paid := 0
			handlers[name](w, func(ctx context.Context, m *Machine) error {
				if m.Made > 0 {
					return nil
				}

				m.Made++
				if err := m.Commit(ctx); err != nil {
					return err
				}

				paid++
				next := m.Location().Zone + 1
				return w.repo.Create(&Wagon{Pos: middle(next)}, cell(next))
			})
			w.visit("ann", 50)
			w.Advance(10 * time.Second)
			w.Kill("ann")

			w.comesToRest()
			require.Subset(t, span(49, 53), w.woken())
			require.GreaterOrEqual(t, paid, 3)

			w.run(func(ctx context.Context) error {
				n, err := ai.Count[Wagon](ctx, w.repo)
				require.EqualValues(t, paid, n)
				return err
			})
		})
	}
}
