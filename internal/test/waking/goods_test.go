package waking

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
)

const (
	goodsWake = "wakes a zone although nobody is near"
	dropped   = "has ended without effect"
)

// passOn returns the code of a machine that takes one of its goods, and has repo.Do bring that to the next cell. In the
// last cell the goods stay. The Do counts on its sender, too.
func (w *world) passOn(last do.Zone) machineCode {
	return func(ctx context.Context, m *Machine) error {
		next, id := m.Location().Zone+1, m.ID()
		if m.Made == 0 || next > last {
			return nil
		}

		take := func(context.Context) error {
			m.Made--
			return nil
		}
		if err := ai.Atomic(ctx, take); err != nil {
			return err
		}

		return w.repo.Do(func(context.Context) error {
			require.NotNil(w.t, ai.Find[Machine](w.repo, id), "the sender's cell is still awake")
			for _, to := range ai.In[Machine](w.repo, land, next) {
				to.Made++
			}
			return nil
		})
	}
}

// goods returns what the stored machines have.
func (w *world) goods() (sum int32) {
	w.run(func(ctx context.Context) error {
		for row, err := range ai.List[Machine](ctx, w.repo) {
			require.NoError(w.t, err)
			sum += row.Object.Made
		}
		return nil
	})
	return sum
}

// give puts goods into the machine of a cell.
func (w *world) give(zone do.Zone, n int32) { w.run(w.giving(zone, n)) }

func (w *world) giving(zone do.Zone, n int32) func(context.Context) error {
	return func(context.Context) error {
		for _, m := range ai.In[Machine](w.repo, land, zone) {
			m.Made += n
		}
		return nil
	}
}

// starters are the ways in which a machine runs some code again and again.
var starters = map[string]func(w *world, period time.Duration, f machineCode){
	"timer": func(w *world, period time.Duration, f machineCode) {
		w.onMachine = func(_ context.Context, m *Machine) error {
			w.repo.Every(period, func(ctx context.Context) error { return f(ctx, m) }).For(&m.Object)
			return nil
		}
	},
	"TickEach": func(w *world, period time.Duration, f machineCode) {
		ai.TickEach(w.repo, period, func(ctx context.Context, m *Machine, _ time.Duration) error { return f(ctx, m) })
	},
}

func TestGoodsThatADoCarriesArrive(t *testing.T) {
	for name, start := range starters {
		for _, period := range []time.Duration{700 * time.Millisecond, 20 * time.Millisecond} {
			play(t, name+" "+period.String()+" ", func(t *testing.T, w *world) {
				w.Expect(goodsWake)
				w.run(func(context.Context) error { start(w, period, w.passOn(54)); return nil })
				w.visit("ann", 50)
				w.Advance(time.Second)
				w.give(51, 200)
				w.Advance(8 * time.Second)

				w.Kill("ann")
				w.comesToRest()
				require.EqualValues(t, 200, w.goods())
			})
		}
	}
}

func TestGoodsWaitForAStalledDatabaseWithoutPilingUp(t *testing.T) {
	for name, start := range starters {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, Drill{})
			w.run(func(context.Context) error { start(w, 50*time.Millisecond, w.passOn(53)); return nil })
			w.visit("ann", 50)
			w.Advance(time.Second)
			w.give(52, 0)
			w.SetDatabaseLink(otpdtest.Link{Loss: 1})
			require.NoError(t, w.repo.Do(w.giving(52, 1000))) // give would wait for the database
			w.Advance(8 * time.Second)
			require.InDelta(t, 1000-64, w.machine(52).Made, 1, "the machine waits until its goods have arrived")

			w.SetDatabaseLink(otpdtest.Link{})
			w.Advance(2 * time.Second)
			require.Less(t, w.machine(52).Made, int32(1000-65))

			w.Kill("ann")
			w.comesToRest()
			require.EqualValues(t, 1000, w.goods())
		})
	}
}

// Each machine changes a stored field, and looks around later. That spreads, but only as fast as cells go to sleep.
func TestGoodsDoNotWakeTheMapAtOnce(t *testing.T) {
	w := newWorld(t, Drill{})
	w.Expect(goodsWake)
	w.onMachine = func(ctx context.Context, m *Machine) error {
		m.Made++
		return w.later(w.looks)(ctx, m)
	}

	w.visit("ann", 50)
	w.Advance(time.Second)
	require.Equal(t, span(48, 52), w.woken())
	w.Advance(4 * time.Second)
	require.Equal(t, span(46, 54), w.woken())
}

func TestADoAfterAStepIsDroppedAndLogged(t *testing.T) {
	w := newWorld(t, Drill{})
	w.Expect(dropped)
	w.onMachine = func(ctx context.Context, m *Machine) error {
		m.Pos.Y += 0.01
		m.Seen++
		return w.later(w.looks)(ctx, m)
	}

	w.visit("ann", 50)
	w.Advance(time.Second)
	w.Kill("ann")
	w.comesToRest()
	require.Equal(t, span(48, 52), w.woken())
}
