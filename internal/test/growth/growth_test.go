package growth

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/internal/sys/cputime"
)

var items = flag.Int("items", 0, "the smaller number of items; 0: 1,000 in the benchmark, and 20 in TestOperations")

// waitsShare divides the number of items of an operation that waits.
const waitsShare = 4

// item is the work for one item.
type item func(ctx context.Context, i int) error

// form is a way to run an operation for n items.
type form struct {
	name  string
	needs traits // of the operation
	bars  traits
	same  bool // each item is the first one
	run   func(w *world, r *ai.Repository, n int, each item)
}

var forms = []form{
	{name: "loop", run: inLoop},
	{name: "loop on one", needs: repeatable, same: true, run: inLoop},
	{name: "loop undone", bars: waits | goesOn | whole, run: undone},
	{name: "loop refused", bars: waits | goesOn | whole | byOther, run: refused},
	{name: "loop in a tick", needs: ticks, run: inTick},
	{name: "loop of visits", needs: ticks, run: inVisits},
	{name: "at once", bars: whole, run: atOnce},
	{name: "at once on one", needs: repeatable, same: true, run: atOnce},
}

func loop(ctx context.Context, n int, each item) error {
	for i := range n {
		if err := each(ctx, i); err != nil {
			return err
		}
	}
	return nil
}

// inLoop runs all items in one handler.
func inLoop(w *world, r *ai.Repository, n int, each item) {
	w.do(r, func(ctx context.Context) error { return loop(ctx, n, each) })
}

// undone is inLoop for a handler that returns an error.
func undone(w *world, r *ai.Repository, n int, each item) {
	err := r.DoWait(w.tb.Context(), func(ctx context.Context) error {
		return errors.Join(loop(ctx, n, each), errUndone)
	})
	require.EqualError(w.tb, err, errUndone.Error())
}

// refused is inLoop for a handler whose last step a State refuses.
func refused(w *world, r *ai.Repository, n int, each item) {
	err := r.DoWait(w.tb.Context(), func(ctx context.Context) error {
		return errors.Join(loop(ctx, n, each), r.CreateAs(new(Land), ai.Place{ID: foreignID}))
	})
	require.ErrorIs(w.tb, err, ai.CodeExists)
}

// inTick runs all items in one tick.
func inTick(w *world, r *ai.Repository, n int, each item) {
	ended := make(chan error, 1)
	w.do(r, func(context.Context) error {
		var timer *ai.Timer
		timer = r.Tick(time.Millisecond, func(ctx context.Context, _ time.Duration) error {
			r.Stop(timer)
			ended <- loop(ctx, n, each)
			return nil
		})
		return nil
	})
	require.NoError(w.tb, <-ended)
}

// inVisits runs each item in the visit of a monster.
func inVisits(w *world, r *ai.Repository, n int, each item) {
	ended, left := make(chan error, n), make(map[do.ID]int, n)
	for i, id := range w.ids {
		left[id] = i
	}

	var timer *ai.Timer
	w.do(r, func(context.Context) error {
		timer = ai.TickEach(r, 50*time.Millisecond, func(ctx context.Context, m *MonsterAI, _ time.Duration) error {
			if i, ok := left[m.ID()]; ok {
				delete(left, m.ID())
				ended <- each(ctx, i)
			}
			if len(left) == 0 {
				r.Stop(timer)
			}
			return nil
		})
		return nil
	})
	awaitAll(w, ended, n)
}

func awaitAll(w *world, ended <-chan error, n int) {
	var first error
	for range n {
		if err := <-ended; first == nil {
			first = err
		}
	}
	require.NoError(w.tb, first)
}

// atOnce gives each item a handler, and starts all of them at the same moment.
func atOnce(w *world, r *ai.Repository, n int, each item) {
	ended := make(chan error, n)
	inLoop(w, r, n, func(_ context.Context, i int) error {
		handler := func(ctx context.Context) error { return each(ctx, i) }
		return r.DoThen(w.tb.Context(), handler, func(err error) { ended <- err })
	})
	awaitAll(w, ended, n)
}

// job is an operation in one form.
type job struct {
	operation
	form form
}

func allJobs() (jobs []job) {
	for _, op := range operations {
		for _, f := range forms {
			if op.is&f.needs == f.needs && op.is&f.bars == 0 {
				jobs = append(jobs, job{op, f})
			}
		}
	}
	return jobs
}

func (j job) name() string { return j.operation.name + "/" + j.form.name }

// few returns the smaller number of items.
func (j job) few(byDefault int) int {
	n := cmp.Or(*items, byDefault)
	if j.is&waits != 0 {
		return max(1, n/waitsShare)
	}
	return n
}

// isKnownToGrow reports whether an item is known to cost more among more. The traits say why.
func (j job) isKnownToGrow() bool {
	inLoop := strings.HasPrefix(j.form.name, "loop")
	return j.is&(growsInSession|limited|oneParty) != 0 ||
		(j.is&comparesAll != 0 && inLoop && !j.form.same) ||
		(j.is&(comparesCopies|sendsPlans|checksOps) != 0 && inLoop) ||
		(j.is&growsOnOne != 0 && !inLoop && j.form.same)
}

// prepare builds a world for n items, and returns the function that runs them.
func (j job) prepare(tb testing.TB, n int) (run func()) {
	w := newWorld(tb, j.is)
	w.ids = make([]do.ID, n)
	j.needs(w)
	w.settle()

	r := w.game
	if j.is&byOther != 0 {
		r = w.other
	}
	return func() {
		w.unfinished.Store(int64(n))
		calls := n
		if j.is&whole != 0 {
			calls = 1
		}
		j.form.run(w, r, calls, func(ctx context.Context, i int) error {
			if j.form.same {
				i = 0
			}
			return j.do(ctx, w, i)
		})

		if j.is&goesOn != 0 {
			select {
			case <-w.finished:
			case <-time.After(patience):
				require.Zero(tb, w.unfinished.Load(), "unfinished items")
			}
		}
		w.settle()
	}
}

// settle returns when all have handled what was sent to them so far.
func (w *world) settle() {
	for _, r := range []*ai.Repository{w.game, w.other, w.game} {
		w.do(r, func(ctx context.Context) error {
			return errors.Join(errOf(r.IsActive(ctx, field.Parent)), errOf(r.Session(w.session.Channel()).Data(ctx)))
		})
	}
}

// scope is a test or benchmark whose cleanups run early, so that the worlds of one benchmark do not add up.
type scope struct {
	testing.TB
	cleanups []func()
}

func (s *scope) Cleanup(fn func()) { s.cleanups = append(s.cleanups, fn) }

func (s *scope) end() {
	for i := len(s.cleanups) - 1; i >= 0; i-- {
		s.cleanups[i]()
	}
}

// cost returns the CPU time that the whole process takes for each of n items. It leaves out the garbage collector,
// which would run only for the larger size.
func (j job) cost(tb testing.TB, n int) time.Duration {
	s := &scope{TB: tb}
	defer s.end()
	run := j.prepare(s, n)

	runtime.GC()
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(2 << 30))
	before := cputime.Used()
	run()
	return (cputime.Used() - before) / time.Duration(n)
}

func BenchmarkGrowth(b *testing.B) {
	for _, j := range allJobs() {
		b.Run(j.name(), func(b *testing.B) {
			var few, many time.Duration
			for b.Loop() {
				few += j.cost(b, j.few(1000))
				many += j.cost(b, 10*j.few(1000))
			}

			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(few)/float64(b.N), "ns/few")
			b.ReportMetric(float64(many)/float64(b.N), "ns/many")
			b.ReportMetric(float64(many)/float64(few), "ratio")
		})
	}
}

// TestOperations keeps the jobs working, and runs them for TestNoStatementRunsQuadratically.
func TestOperations(t *testing.T) {
	tier.Integration(t)
	for _, j := range allJobs() {
		t.Run(j.name(), func(t *testing.T) { j.prepare(t, j.few(20))() })
	}
}
