package aicore

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

var errTooPoor = errors.New("not enough gold")

// crowded returns an AI outside of dev mode that runs n avatars in one partition.
func crowded(tb testing.TB, n int) (*aiTest, []*coretest.AvatarAI) {
	x := newAITest(tb, func(c *Config) { c.Dev = false })
	all := make([]*coretest.AvatarAI, n)
	for i := range all {
		all[i] = x.made("Flippy", Place{Partition: 1})
	}
	return x, all
}

// fail runs a handler that calls fn and returns an error.
func (x *aiTest) fail(fn func()) {
	require.ErrorIs(x.t, *x.do(func(context.Context) error { fn(); return errTooPoor }), errTooPoor)
}

// pass lets seconds pass in steps that miss no timer.
func (x *aiTest) pass(seconds int) {
	for range 16 * seconds {
		x.tick(coretest.Second / 16)
	}
}

// compared counts the objects that were compared since the last failure.
func (x *aiTest) compared() (n int) {
	for _, o := range x.a.Objects {
		if !o.Suspect() {
			n++
		}
	}
	return n
}

func TestRefusalComparesOnlyWhatTheHandlerUsed(t *testing.T) {
	for _, n := range []int{100, 1000} {
		x, all := crowded(t, n)
		x.fail(func() { x.a.Find(all[0].ID()).(*coretest.AvatarAI).Gold++ })
		require.Zero(t, all[0].Gold)
		require.Equal(t, 1, x.compared(), "beside %d objects", n)
	}
}

func TestBackgroundComparisonHasAFixedCost(t *testing.T) {
	perSecond := func(n int) int {
		x, _ := crowded(t, n)
		x.fail(func() {})
		x.pass(1)
		first := x.compared()
		x.pass(n/first + 1)
		require.Equal(t, n, x.compared(), "each has its turn")
		require.Zero(t, x.a.Next(), "and then the process is idle")
		return first
	}
	require.Equal(t, perSecond(2000), perSecond(20_000))
}

// Each case is one way by which a change leaves the process.
func TestFailedHandlersUnnamedChangeIsNeverSent(t *testing.T) {
	hurt := func(name func(x *aiTest, a *coretest.AvatarAI) error) func(*aiTest, *coretest.AvatarAI) {
		return func(x *aiTest, a *coretest.AvatarAI) {
			err := x.do(func(context.Context) error { a.HP--; return name(x, a) })
			set := x.accept(x.one()).(*wire.SetFields)
			require.NoError(x.t, *err)
			require.Equal(x.t, coretest.Values(x.t, x.class, "HP", 99), set.Fields, "the next handler's own change leaves, once")
		}
	}
	for name, next := range map[string]func(x *aiTest, a *coretest.AvatarAI){
		"background": func(x *aiTest, _ *coretest.AvatarAI) { x.pass(1) },
		"close":      func(x *aiTest, _ *coretest.AvatarAI) { x.a.Close() },
		"last write": func(x *aiTest, a *coretest.AvatarAI) {
			x.step(&wire.Deleted{DO: a.ID(), Version: do.Version{Inc: 1, N: 2}, Unloaded: true})
		},
		"own handler": func(x *aiTest, a *coretest.AvatarAI) {
			x.Buy = func(_ context.Context, a *coretest.AvatarAI, _ coretest.Order) (coretest.Receipt, error) {
				return coretest.Receipt{Paid: a.Gold}, nil
			}
			x.step(x.call(a, 1, "tea"))
			ops := x.one().(*wire.Bundle).Ops
			require.Len(x.t, ops, 1)
			require.Equal(x.t, reply(0), ops[0].Reply.Result)
		},
		"Find": hurt(func(x *aiTest, a *coretest.AvatarAI) error { x.a.Find(a.ID()); return nil }),
		"FindAll": hurt(func(x *aiTest, _ *coretest.AvatarAI) error {
			FindAll[coretest.Avatar](x.a)
			return nil
		}),
		"Change": hurt(func(x *aiTest, a *coretest.AvatarAI) error { return x.a.Change(&a.Object) }),
		"Save":   hurt(func(_ *aiTest, a *coretest.AvatarAI) error { return a.Save() }),
	} {
		t.Run(name, func(t *testing.T) {
			x, all := crowded(t, 100)
			a := all[70]
			x.fail(func() { a.Gold += 1000 })
			next(x, a)
			require.Zero(t, a.Gold)
			for _, m := range x.sent() {
				switch m.Body.(type) {
				case *wire.SetFields, *wire.Bundle:
					t.Errorf("sent %v", m.Body)
				}
			}
			require.Len(t, x.Errs, 1)
			require.ErrorContains(t, x.Errs[0], "undid a change of Gold of Avatar "+a.ID().String())
		})
	}
}

func TestWaitingHandlerDoesNotSendAFailedHandlersChange(t *testing.T) {
	x, all := crowded(t, 100)
	a := all[70]
	x.do(func(ctx context.Context) error {
		err := errors.Join(x.a.Change(&a.Object), x.a.Sleep(ctx, 1))
		a.HP--
		return err
	})
	x.fail(func() { a.Gold += 1000 })
	x.tick(1)
	require.Equal(t, coretest.Values(t, x.class, "HP", 99), x.one().(*wire.SetFields).Fields)
}

// A refusal by anybody must not make a handler fail that sets a kept object and then saves it.
func TestHandlerThatCannotRunAgainKeepsWhatItSaves(t *testing.T) {
	x, all := crowded(t, 100)
	err := x.do(func(ctx context.Context) error {
		err := x.a.Sleep(ctx, 1)
		all[70].HP--
		return errors.Join(err, all[70].Save())
	})
	x.fail(func() {})
	x.tick(1)
	require.Equal(t, coretest.Values(t, x.class, "HP", 99), x.accept(x.one()).(*wire.SetFields).Fields)
	require.NoError(t, *err)
	require.Empty(t, x.Errs)
}

func TestClassWithAnUnnamedChangeIsComparedAtOnce(t *testing.T) {
	x, all := crowded(t, 5000)
	succeed := func(a *coretest.AvatarAI) {
		x.do(func(context.Context) error { a.Gold++; return nil })
		x.pass(1)
		require.Equal(t, a.ID(), x.accept(x.one()).(*wire.SetFields).DO)
	}
	succeed(all[0])
	x.pass(1)
	x.fail(func() { all[4000].Gold++ })
	require.Zero(t, all[4000].Gold)
	succeed(all[4999])
	require.Empty(t, x.Errs)
}

// allocated returns the number of bytes that fn allocates.
func allocated(fn func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	fn()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Lantern is a class with few objects.
type Lantern struct{ do.Object }

// withLanterns returns an AI that runs three lanterns beside n avatars.
func withLanterns(tb testing.TB, n int) *aiTest {
	x := newAITest(tb, func(c *Config) { require.NoError(tb, c.Registry.Class(Lantern{})) })
	for i := range 3 {
		require.NoError(tb, x.a.Create(do.New[Lantern](), Place{ID: do.WellKnown(uint64(900 - i))}))
	}
	x.sent()
	for range n {
		x.made("Flippy", Place{})
	}
	return x
}

func TestFindAllCostsByItsResults(t *testing.T) {
	cost := func(n int) uint64 {
		x := withLanterns(t, n)
		found := FindAll[Lantern](x.a)
		require.Len(t, found, 3)
		for i, l := range found {
			require.Equal(t, do.WellKnown(uint64(898+i)), l.ID())
		}
		require.Len(t, FindAll[coretest.Avatar](x.a), n)
		find := func() {
			for range 100 {
				FindAll[Lantern](x.a)
			}
		}
		return min(allocated(find), allocated(find), allocated(find)) // other goroutines of the process count, too
	}
	require.Less(t, cost(1000), 2*cost(100))
}

func BenchmarkFindAll(b *testing.B) {
	for _, n := range []int{10_000, 100_000} {
		x := withLanterns(b, n)
		b.Run(fmt.Sprint("beside ", n), func(b *testing.B) {
			for b.Loop() {
				FindAll[Lantern](x.a)
			}
		})
	}
}

func BenchmarkCall(b *testing.B) {
	for _, n := range []int{1000, 10_000} {
		x, all := crowded(b, n)
		x.a.Config.Report = func(error) {}
		for i, err := range []error{nil, errTooPoor} {
			x.Buy = func(context.Context, *coretest.AvatarAI, coretest.Order) (coretest.Receipt, error) {
				return coretest.Receipt{}, err
			}
			b.Run(fmt.Sprint([]string{"granted", "refused"}[i], " beside ", n), func(b *testing.B) {
				for b.Loop() {
					x.step(x.call(all[0], 1, "tea"))
					x.accept(x.one())
				}
			})
		}
	}
}
