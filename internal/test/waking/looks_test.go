package waking

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/jobs"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

type machineCode = func(ctx context.Context, m *Machine) error

// handlers are the ways in which a machine runs some code by itself.
var handlers = map[string]func(w *world, f machineCode){
	"OnGenerate": func(w *world, f machineCode) { w.onMachine = f },
	"timer": func(w *world, f machineCode) {
		w.onMachine = func(_ context.Context, m *Machine) error {
			w.repo.Every(time.Second, func(ctx context.Context) error { return f(ctx, m) }).For(&m.Object)
			return nil
		}
	},
	"Do in OnGenerate": func(w *world, f machineCode) { w.onMachine = w.later(f) },
	"Do in Do":         func(w *world, f machineCode) { w.onMachine = w.later(w.later(f)) },
	"Do in TickEach":   func(w *world, f machineCode) { each(w, w.later(f)) },
	"Do in Tick":       func(w *world, f machineCode) { all(w, w.later(f)) },
	"Do in OnZoneWake": func(w *world, f machineCode) {
		w.onWake = func(zone do.Zone) error { return w.later(f)(context.Background(), w.machine(zone)) }
	},
}

// later returns code that runs f by repo.Do, if the machine is still there.
func (w *world) later(f machineCode) machineCode {
	return func(_ context.Context, m *Machine) error {
		id := m.ID()
		return w.repo.Do(func(ctx context.Context) error {
			if m := ai.Find[Machine](w.repo, id); m != nil {
				return f(ctx, m)
			}
			return nil
		})
	}
}

func (w *world) looks(_ context.Context, m *Machine) error {
	w.look(m)
	return nil
}

func calls(ctx context.Context, m *Machine) error {
	_, err := m.Look.Call(ctx, 1)
	if errors.Is(err, ai.CodeNoObject) || errors.Is(err, ai.CodeGone) { // its cell has just gone to sleep
		return nil
	}
	return err
}

// wakesOneRing checks a game in which each machine looks at its neighbors.
func wakesOneRing(t *testing.T, w *world) {
	w.visit("ann", 50)
	w.Advance(5 * time.Second)
	require.Equal(t, span(48, 52), w.woken())
	require.EqualValues(t, 2, w.machine(51).Seen)
	require.Zero(t, w.machine(52).Seen, "it must not act on the one neighbor that it sees")

	w.visit("bob", 51)
	w.Advance(4 * time.Second)
	require.EqualValues(t, 2, w.machine(52).Seen, "its cell is held now")

	w.Kill("ann")
	w.Kill("bob")
	w.comesToRest()
	require.Equal(t, span(48, 53), w.woken())
}

func TestALookWakesOnlyFromAHeldZone(t *testing.T) {
	for name, start := range handlers {
		play(t, name, func(t *testing.T, w *world) {
			start(w, w.looks)
			wakesOneRing(t, w)
		})
	}
}

func TestACallCountsAsWhatStartedIt(t *testing.T) {
	for name, start := range handlers {
		play(t, name, func(t *testing.T, w *world) {
			start(w, calls)
			wakesOneRing(t, w)
		})
	}
}

func TestACallerThatCannotRunAgainWaitsInItsCall(t *testing.T) {
	for _, name := range []string{"OnGenerate", "timer", "Do in OnGenerate"} {
		play(t, name, func(t *testing.T, w *world) {
			calling := map[*Machine]bool{}
			handlers[name](w, func(ctx context.Context, m *Machine) error {
				require.False(t, calling[m])
				calling[m] = true

				m.Calls++
				err := calls(ctx, m)
				calling[m] = err != nil // nothing of this machine may run after an error
				return err
			})
			wakesOneRing(t, w)
		})
	}
}

// Each machine asks a guide in another process, which calls the machine back.
func TestACallKeepsItsCauseInAnotherProcess(t *testing.T) {
	w := &world{t: t, wakes: map[do.Zone]int{}}
	w.register(Drill{})
	require.NoError(t, w.registry.Behave(func() *guideAI { return new(guideAI) }))
	w.World = otpdtest.New(t, w.registry, otpdtest.Interests("any"))
	w.join("game")

	id := do.WellKnown(11)
	w.AI("guide", func(ctx context.Context, r *ai.Repository) error {
		return r.CreateWait(ctx, &guideAI{repo: r, met: map[do.ID]*Machine{}}, ai.Place{ID: id})
	})

	w.onMachine = func(ctx context.Context, m *Machine) error {
		guide, err := ai.Remote[Guide](ctx, w.repo, id)
		if err != nil {
			return err
		}
		if _, err := guide.Meet.Call(ctx, m.ID()); err != nil {
			return err
		}
		_, err = guide.Ask.Call(ctx, m.ID())
		return err
	}
	wakesOneRing(t, w)
}

type Guide struct {
	do.Object
	Meet do.Call[do.ID, bool]  `do:"ai"`
	Ask  do.Call[do.ID, int32] `do:"ai"`
}

type guideAI struct {
	Guide
	repo *ai.Repository
	met  map[do.ID]*Machine
}

// OnMeet is a call of its own, because a handler cannot run again after Remote.
func (g *guideAI) OnMeet(ctx context.Context, id do.ID) (ok bool, err error) {
	g.met[id], err = ai.Remote[Machine](ctx, g.repo, id)
	return true, err
}

func (g *guideAI) OnAsk(ctx context.Context, id do.ID) (int32, error) {
	return g.met[id].Look.Call(ctx, 1)
}

func TestOnlySoManyTasksOfTimersWaitForOneObject(t *testing.T) {
	for want, byTimer := range map[int32]bool{100: false, 64: true} {
		w := newWorld(t, Drill{})
		task := w.later(func(ctx context.Context, m *Machine) error { m.Made++; return w.looks(ctx, m) })
		w.onMachine = func(ctx context.Context, m *Machine) error {
			for range 100 {
				if byTimer {
					w.repo.After(0, func(ctx context.Context) error { return task(ctx, m) }).For(&m.Object)
				} else {
					require.NoError(t, task(ctx, m))
				}
			}
			return nil
		}

		w.visit("ann", 50)
		w.Advance(3 * time.Second)
		w.visit("bob", 52)
		w.Advance(time.Second)
		require.Equal(t, want, w.machine(52).Made)
	}
}

func TestAtomicIsNotAppliedAfterALookIntoASleepingZone(t *testing.T) {
	for loopName, loop := range map[string]func(*world, machineCode){"TickEach": each[Machine], "Tick": all[Machine]} {
		play(t, loopName+"/Near inside", func(t *testing.T, w *world) {
			loop(w, func(ctx context.Context, m *Machine) error {
				return ai.Atomic(ctx, func(ctx context.Context) error { return w.looks(ctx, m) })
			})
			wakesOneRing(t, w)
		})

		play(t, loopName+"/Near before", func(t *testing.T, w *world) {
			loop(w, func(ctx context.Context, m *Machine) error {
				n := len(ai.Near[Machine](w.repo, &m.Object, 11))
				return ai.Atomic(ctx, func(context.Context) error { m.Seen = int32(n); return nil })
			})
			wakesOneRing(t, w)
		})

		play(t, loopName+"/In", func(t *testing.T, w *world) {
			loop(w, func(ctx context.Context, m *Machine) error {
				return ai.Atomic(ctx, func(context.Context) error {
					zone := m.Location().Zone
					if n := len(ai.In[Machine](w.repo, land, zone-1, zone+1)); n == 2 {
						m.Seen = 2
						return nil
					}
					return context.Canceled // which would be logged
				})
			})
			wakesOneRing(t, w)
		})
	}
}

func TestAHeldMachineKeepsItsNeighborAwake(t *testing.T) {
	play(t, "", func(t *testing.T, w *world) {
		handlers["timer"](w, w.looks)
		w.visit("ann", 50)
		w.Advance(time.Minute)
		require.Equal(t, map[do.Zone]int{48: 1, 49: 1, 50: 1, 51: 1, 52: 1}, w.wakes)
	})
}

func TestWhatEndsTheWaitOfAHandler(t *testing.T) {
	for name, end := range map[string]func(w *world){
		"a call": func(w *world) {
			seen, err := otpdtest.Call(w.repo, &w.machine(52).Look, 0)
			require.NoError(w.t, err)
			require.EqualValues(w.t, 2, seen, "OnGenerate comes first")
		},
		"WakeZones of its own zone": func(w *world) {
			w.run(func(ctx context.Context) error { return w.repo.WakeZones(ctx, land, 52) })
		},
		"the neighbor wakes": func(w *world) {
			w.run(func(ctx context.Context) error { return w.repo.WakeZones(ctx, land, 53) })
		},
		"a chunk loader": func(w *world) { w.create(&Drill{Pos: middle(52), Running: true}, cell(52)) },
	} {
		play(t, name, func(t *testing.T, w *world) {
			ticks, timers := 0, 0
			w.onMachine = func(_ context.Context, m *Machine) error {
				if m.Location().Zone == 52 {
					w.repo.After(0, func(context.Context) error { timers++; return nil }).For(&m.Object)
				}
				w.look(m)
				return nil
			}
			each(w, func(_ context.Context, m *Machine) error {
				if m.Location().Zone == 52 {
					ticks++
				}
				return nil
			})
			w.visit("ann", 50)
			w.Advance(4 * time.Second)
			require.Zero(t, w.machine(52).Seen)
			require.Zero(t, ticks+timers)

			end(w)
			w.Advance(2 * time.Second)
			require.EqualValues(t, 2, w.machine(52).Seen)
			require.Equal(t, 1, timers)
			require.NotZero(t, ticks)
		})
	}
}

// OnGenerate begins to wait for cell 53 while a call reads the database. The call then runs again for cell 90.
func TestACallThatRunsAgainEndsTheWaitOfAHandler(t *testing.T) {
	w := newWorld(t, Drill{})
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 100 * time.Millisecond})
	read := func(ctx context.Context) error {
		_, err := ai.Count[Wagon](ctx, w.repo)
		return err
	}

	var edge *Machine
	w.onMachine = func(ctx context.Context, m *Machine) error {
		if m.Location().Zone == 52 {
			edge = m
			if err := read(ctx); err != nil {
				return err
			}
		}
		return w.looks(ctx, m)
	}
	w.onLook = func(ctx context.Context) error {
		err := errors.Join(read(ctx), read(ctx))
		ai.In[Machine](w.repo, land, 90)
		return err
	}

	w.visit("ann", 50)
	for i := 0; edge == nil && i < 500; i++ {
		w.Advance(10 * time.Millisecond)
	}
	require.NotNil(t, edge)

	_, err := otpdtest.Call(w.repo, &edge.Look, 0)
	require.NoError(t, err)
	require.EqualValues(t, 2, edge.Seen)
}

func TestARefundForADeletedObjectReachesASleepingZone(t *testing.T) {
	w := newWorld(t, Drill{})
	w.onMachine = w.looks
	w.visit("ann", 50)
	w.Advance(time.Second)

	unheld := w.machine(52)
	w.onDelete = func(m *Machine) error {
		if m != unheld {
			return nil
		}
		return w.repo.Do(func(context.Context) error { return w.repo.Create(&Wagon{Pos: middle(90)}, cell(90)) })
	}
	w.run(func(context.Context) error { return unheld.Delete() })
	w.Advance(time.Second)
	require.Len(t, ai.FindAll[Wagon](w.repo), 1)

	w.Kill("ann")
	w.comesToRest()
}

func TestATaskThatWaitsIsToldOfItsEnd(t *testing.T) {
	for want, end := range map[error]func(*world){
		ai.CodeAsleep: func(w *world) { w.Advance(10 * time.Second) },
		ai.ErrClosed:  func(w *world) { w.repo.Close() },
	} {
		w := newWorld(t, Drill{})
		ends := map[do.Zone]error{}
		w.onMachine = func(ctx context.Context, m *Machine) error {
			zone := m.Location().Zone
			task := func(ctx context.Context) error { return w.looks(ctx, m) }
			return w.repo.DoThen(ctx, task, func(err error) { ends[zone] = err })
		}
		w.visit("ann", 50)
		w.Advance(3 * time.Second)
		require.Equal(t, map[do.Zone]error{49: nil, 50: nil, 51: nil}, ends)

		end(w)
		require.ErrorIs(t, ends[52], want)
	}
}

func TestAJobWakesWhatItNeedsWhoeverHasAddedIt(t *testing.T) {
	w := &world{t: t, wakes: map[do.Zone]int{}}
	w.register(Drill{})
	require.NoError(t, jobs.Register(w.registry))
	w.World = otpdtest.New(t, w.registry, otpdtest.Interests("any"))
	w.join("game")

	worker, err := jobs.NewWorker(w.repo, jobs.Config{Poll: time.Hour, Log: w.Log("jobs")})
	require.NoError(t, err)
	require.NoError(t, jobs.Handle(worker, "deliver", jobs.Policy{}, func(context.Context, jobs.Task, int) error {
		return w.repo.Create(&Wagon{Pos: middle(90)}, cell(90))
	}))
	worker.Start()

	w.onMachine = func(ctx context.Context, m *Machine) error {
		if m.Location().Zone != 52 {
			return w.looks(ctx, m)
		}
		defer worker.Look()
		_, err := jobs.Add(ctx, w.repo, "deliver", "once", 0)
		return err
	}
	w.visit("ann", 50)
	w.Advance(3 * time.Second)
	require.Len(t, ai.In[Wagon](w.repo, land, 90), 1)
}

func TestTheNextProcessWakesNothingMore(t *testing.T) {
	play(t, "", func(t *testing.T, w *world) {
		w.onMachine = w.looks
		w.visit("ann", 50)
		w.Advance(3 * time.Second)

		w.Kill("game")
		w.SetLink("next", otpdtest.Link{RoundTrip: 20 * time.Millisecond})
		w.join("next")
		w.Advance(time.Second)
		require.Equal(t, span(48, 52), w.woken())

		w.visit("bob", 51)
		w.Advance(3 * time.Second)
		require.EqualValues(t, 2, w.machine(52).Seen)
	})
}

func TestATickAsksWhetherItsSurroundingsAreAwake(t *testing.T) {
	w := newWorld(t, Drill{})
	w.visit("ann", 50)
	w.Advance(3 * time.Second)

	whole := map[do.Zone]bool{}
	repo := w.repo
	ai.TickEach(repo, time.Second, func(_ context.Context, m *Machine, _ time.Duration) error {
		if !repo.Awake(&m.Object, 11) {
			return nil
		}
		whole[m.Location().Zone] = true
		return nil
	})
	w.Advance(3 * time.Second)
	require.Equal(t, map[do.Zone]bool{50: true}, whole)
	require.Equal(t, span(49, 51), w.woken())
	require.False(t, w.repo.Awake(&w.machine(50).Object, 1e300))
}

func TestNoRadiusGivesHalfAnAnswer(t *testing.T) {
	w := newWorld(t, Drill{})
	w.visit("ann", 1500)
	w.Advance(3 * time.Second)

	near := func(cells float64) (n int, err error) {
		err = w.repo.DoWait(t.Context(), func(context.Context) error {
			n = len(ai.Near[Machine](w.repo, &w.machine(1500).Object, 10*cells+1))
			return nil
		})
		return n, err
	}

	_, err := near(600)
	require.ErrorIs(t, err, ai.CodeAsleep)
	require.ErrorContains(t, err, "use a smaller radius")
	require.Len(t, w.woken(), 3)

	n, err := near(513) // 1,027 cells, of which 1,024 sleep
	require.NoError(t, err)
	require.Equal(t, 2*513, n)
}

func TestALookForWhatNoZoneBringsWakesNothing(t *testing.T) {
	w := newWorld(t, Drill{})
	w.create(&deerAI{Deer{Pos: middle(50)}, w}, cell(50))
	w.create(&deerAI{Deer{Pos: middle(2900)}, w}, cell(2900))
	w.run(func(context.Context) error {
		require.Len(t, ai.Near[Deer](w.repo, &w.machine(50).Object, 1e9), 2)
		require.Empty(t, ai.In[Deer](w.repo, land, 60))
		return nil
	})
	require.Equal(t, []do.Zone{50, 2900}, w.woken())

	w.spawnDeer()
	w.run(func(ctx context.Context) error { return w.repo.WakeZones(ctx, land, 70) })

	var found []*Deer
	w.run(func(context.Context) error { found = ai.In[Deer](w.repo, land, 60); return nil })
	require.Len(t, found, 1, "OnZoneWake brings them now")
}
