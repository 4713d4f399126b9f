package aicore

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/internal/test/coretest"
	"github.com/otpd/otpd/wire"
)

// clocked returns an AI that can read the test's clock, as that of a loop can. The clock is far ahead of the wall clock, like a Host's.
func clocked(t *testing.T) (x *aiTest) {
	x = newAITest(t, func(c *Config) { c.Now = func() int64 { return x.now } })
	x.tick(time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano())
	return x
}

// inCall runs fn as the handler of a call with a timeout, or without one if that is 0.
func (x *aiTest) inCall(timeout time.Duration, fn func(ctx context.Context) error) *error {
	result := new(coretest.ErrPending)
	x.Buy = func(ctx context.Context, _ *coretest.AvatarAI, _ coretest.Order) (coretest.Receipt, error) {
		*result = fn(ctx)
		return coretest.Receipt{}, nil
	}
	x.sent()
	c := x.call(x.made("Flippy", Place{}), 1, "tea")
	if c.Deadline = 0; timeout > 0 {
		c.Deadline = x.now + int64(timeout)
	}
	x.step(c)
	return result
}

func TestMiddlewareRunsAroundCallsAndEventsFromTheOutsideIn(t *testing.T) {
	x := newAITest(t)
	a := x.made("Flippy", Place{})
	for _, name := range []string{"outer", "inner"} {
		x.a.Use(func(ctx context.Context, in Invocation, next Next) (any, error) {
			x.Note("%s %s.%s %v", name, in.Class, in.Field, in.Arg)
			if text, ok := in.Arg.(string); ok {
				return next(ctx, text+"!")
			}
			return next(ctx, in.Arg)
		})
	}
	x.step(&wire.Update{DO: a.ID(), Version: do.Version{Inc: 1, N: 2}, Fields: coretest.Values(t, x.class, "HP", 5, "Say", "hi")})
	require.Equal(t, []string{"hp 100 -> 5", "outer Avatar.Say hi", "inner Avatar.Say hi!", "say hi!! from " + do.Channel{}.String()}, x.Heard())
	x.inCall(0, func(context.Context) error { return nil })
	require.Equal(t, []string{"outer Avatar.Buy {tea}", "inner Avatar.Buy {tea}"}, x.Heard())
}

func TestContextOfATaskIsThatOfItsCaller(t *testing.T) {
	type key struct{}
	x := newAITest(t)
	deadline := time.Now().Add(time.Hour)
	parent, cancel := context.WithDeadline(context.WithValue(t.Context(), key{}, "mine"), deadline)
	defer cancel()
	var ctx context.Context
	x.a.Do(parent, func(own context.Context) error { ctx = own; return nil }, nil)
	at, _ := ctx.Deadline()
	require.Equal(t, deadline, at)
	require.Equal(t, "mine", ctx.Value(key{}))
	require.Equal(t, parent.Done(), ctx.Done())
	require.Nil(t, CallOf(ctx))
	require.Nil(t, CallOf(parent))
}

func TestContextOfACallWithoutADeadlineNeverEnds(t *testing.T) {
	require.NoError(t, *clocked(t).inCall(0, func(ctx context.Context) error {
		_, limited := ctx.Deadline()
		require.False(t, limited)
		require.Nil(t, ctx.Done())
		require.EqualValues(t, 1, CallOf(ctx).Context)
		return nil
	}))
}

// Nobody can cancel the handler of a call, so the loop need not wake to look.
func TestLoopSleepsWhileACallWaits(t *testing.T) {
	x := clocked(t)
	x.inCall(time.Hour, func(ctx context.Context) error { return x.a.Sleep(ctx, time.Minute) })
	require.Equal(t, x.a.Next(), x.a.Next())

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	x.a.Do(ctx, func(ctx context.Context) error { return x.a.Sleep(ctx, time.Second) }, nil)
	require.Equal(t, 20*time.Millisecond, time.Duration(x.a.Next()-x.now))
	x.pass(3)
	require.Equal(t, x.a.Next(), x.a.Next(), "the task has ended")
}

func TestContextOfARunEndsWhenTheHandlerRunsAgain(t *testing.T) {
	x := clocked(t)
	var ends []<-chan struct{}
	x.inCall(time.Hour, func(ctx context.Context) error {
		ends = append(ends, ctx.Done())
		FindAll[coretest.AvatarAI](x.a)[0].Gold++
		return nil
	})
	x.refuseWith(wire.CodeConflict, x.one())
	ended := func(run int) bool {
		select {
		case <-ends[run]:
			return true
		default:
			return false
		}
	}
	require.Equal(t, []bool{true, false}, []bool{ended(0), ended(1)})
	x.accept(x.one())
	require.True(t, ended(1))
}

func TestTimeoutsOfAHandlerCountByTheLoopsClock(t *testing.T) {
	for name, c := range map[string]struct {
		call   time.Duration
		derive func(context.Context) context.Context
		ends   int // after so many hours
	}{
		"over several waits":      {0, func(ctx context.Context) context.Context { return ctx }, 5},
		"not beyond the call":     {2 * time.Hour, func(ctx context.Context) context.Context { return ctx }, 2},
		"unless that is given up": {2 * time.Hour, context.WithoutCancel, 5},
	} {
		t.Run(name, func(t *testing.T) {
			x := clocked(t)
			result := x.inCall(c.call, func(ctx context.Context) error {
				ctx, cancel := context.WithTimeout(c.derive(ctx), 4*time.Hour+30*time.Minute)
				defer cancel()
				return errors.Join(x.a.Sleep(ctx, 3*time.Hour), x.a.Sleep(ctx, 3*time.Hour))
			})
			for range c.ends {
				require.ErrorIs(t, *result, coretest.ErrPending)
				x.tick(int64(time.Hour))
				x.tick(0)
			}
			require.ErrorIs(t, *result, context.DeadlineExceeded)
		})
	}
}

func TestRunAllWaitsForEachTaskAndReturnsTheFirstError(t *testing.T) {
	x := newAITest(t)
	after := func(d time.Duration, err error) func(context.Context) error {
		return func(ctx context.Context) error { x.Note("starts"); return errors.Join(x.a.Sleep(ctx, d), err) }
	}
	tasks := []func(context.Context) error{after(3*time.Second, nil), after(2*time.Second, wire.CodeFull), after(time.Second, wire.CodeAway)}
	result := x.do(func(ctx context.Context) error { return x.a.RunAll(ctx, "all", tasks) })
	require.Len(t, x.Heard(), 3)
	x.pass(2)
	require.ErrorIs(t, *result, coretest.ErrPending)
	x.pass(1)
	require.ErrorIs(t, *result, wire.CodeAway)

	err := x.a.RunAll(t.Context(), "all", tasks)
	require.EqualError(t, err, "repository: all: "+loop.ErrNoHandler.Error())
	x.tick(1)
	require.Empty(t, x.Heard())

	result = x.do(func(ctx context.Context) error {
		return x.a.RunAll(ctx, "all", []func(context.Context) error{after(time.Hour, nil)})
	})
	x.pass(10)
	require.ErrorIs(t, *result, loop.ErrUnanswered)
}

func TestRequestsToSeveralChannelsLeaveAtOnceAndShareADeadline(t *testing.T) {
	x := newAITest(t)
	to := []do.Channel{do.Account(coretest.PetID(1)), do.Account(coretest.PetID(2)), do.Account(coretest.PetID(3)), do.Account(coretest.PetID(4))}
	var contexts []uint32
	var answers []QueryAnswer
	ask := func(ctx context.Context) (err error) {
		answers, err = x.a.SendQueries(ctx, "ask", to, func(_ int, c uint32) { contexts = append(contexts, c) })
		return err
	}
	require.ErrorIs(t, ask(t.Context()), loop.ErrNoHandler)
	x.once(ask)
	require.ErrorIs(t, x.reported(), ErrTick)
	require.Empty(t, contexts)

	result := x.do(ask)
	x.step(&wire.Failed{Context: contexts[1], Code: wire.CodeNoObject}, &wire.Done{Context: contexts[0]})
	x.tick(10 * coretest.Second)
	require.NoError(t, *result)
	require.NoError(t, answers[0].Err)
	require.ErrorIs(t, answers[1].Err, wire.CodeNoObject)
	require.ErrorIs(t, answers[2].Err, loop.ErrUnanswered)
	require.ErrorIs(t, answers[3].Err, loop.ErrUnanswered)
}

func TestBacklogIsShedOnlyAfterACallHasExpiredInIt(t *testing.T) {
	var advice []string
	x := newAITest(t, func(c *Config) {
		c.Advise = func(a Advice) { advice = append(advice, a.Text) }
	})
	tooLate := func(left, waited, before time.Duration) bool {
		return x.a.TooLate(x.now+int64(left), x.now, int64(waited), int64(before))
	}
	const s = time.Second
	require.False(t, tooLate(5*s, 6*s, 0), "a burst that is worked off in time")
	require.True(t, tooLate(s/10, s, 0), "its answer would come too late")
	require.False(t, tooLate(5*s, s, 0), "its deadline was only short")
	require.Empty(t, advice)

	require.True(t, tooLate(0, 3*s, 2*s))
	require.True(t, tooLate(5*s, s/2, 0))
	require.False(t, tooLate(5*s, s/4, 0))
	require.False(t, tooLate(time.Minute, s, 0), "a call with a long timeout wants to wait")
	require.Equal(t, []string{"the game is overloaded, and refuses calls that would have to wait: its handlers need more time than one processor has"}, advice)
	x.tick(int64(10 * s))
	require.False(t, tooLate(5*s, s, 0))
}

func TestQueueOfWritesIsBounded(t *testing.T) {
	x, purse, door, far := twoShards(t)
	x.do(func(context.Context) error { x.find(purse).Gold, x.find(far).Gold = 1, 1; return nil })
	x.one()
	earn := func(context.Context) error { x.find(purse).Gold++; return nil }
	for range 16 << 10 {
		x.a.Do(context.Background(), earn, nil)
	}
	require.Empty(t, x.Errs)
	require.ErrorIs(t, *x.do(earn), wire.CodeOverload)
	require.EqualValues(t, 1+16<<10, purse.Gold)
	x.do(func(context.Context) error { x.find(door).Gold++; return nil })
	x.requireSet(x.one(), door, "Gold", 1)
}

func TestCoroutinesOfABurstAreNotAllKept(t *testing.T) {
	const kept = 4096
	x := newAITest(t)
	before := runtime.NumGoroutine()
	for _, burst := range []int{kept + 200, 200} {
		for range burst {
			x.a.Do(context.Background(), func(ctx context.Context) error { return x.a.Sleep(ctx, time.Second) }, nil)
		}
		x.tick(coretest.Second)
		require.Less(t, runtime.NumGoroutine()-before, kept+100)
	}
	require.Empty(t, x.Errs)
}

func TestHandlerMayCloseItsRepository(t *testing.T) {
	x := newAITest(t, func(c *Config) { c.Dev = true })
	x.a.Scheduler.OwnLoop()
	sleeper := x.do(func(ctx context.Context) error { return x.a.Sleep(ctx, time.Hour) })
	closer := x.do(func(ctx context.Context) error {
		x.a.Close()
		require.ErrorIs(t, *sleeper, loop.ErrClosed)
		require.ErrorIs(t, ctx.Err(), context.Canceled)
		require.True(t, x.a.Scheduler.OnLoop())
		return nil
	})
	require.ErrorIs(t, *closer, loop.ErrClosed)
}

// A watchdog must take neither a long queue for a loop that is stuck, nor handlers that start each other for progress.
func TestEachHandlerThatHadWaitedIsProgress(t *testing.T) {
	x := newAITest(t)
	l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}, Now: func() int64 { return x.now }})
	look := func(when string) { x.Note("%s: %t %t", when, l.Stuck(false), l.Stuck(false)) }
	for range 2 {
		x.a.After(time.Second, func(ctx context.Context) error {
			look("starts")
			x.do(func(context.Context) error { look("caused"); return nil })
			defer look("continues")
			require.Contains(t, l.Stack(), "TestEachHandlerThatHadWaitedIsProgress.func")
			return x.a.Sleep(ctx, time.Second)
		})
	}
	for range 2 {
		x.now += coretest.Second
		l.Poll()
	}
	require.Equal(t, []string{
		"starts: false true", "starts: false true", "caused: true true", "caused: true true", "continues: false true", "continues: false true",
	}, x.Heard())
}

// offloadingHost keeps what it is given to run beside the loop.
type offloadingHost struct {
	repository.Host
	work []func() func()
}

func (h *offloadingHost) Offload(fn func() func()) { h.work = append(h.work, fn) }

func TestHostRunsWhatIsOffloaded(t *testing.T) {
	x, host := newAITest(t), new(offloadingHost)
	l := loop.New(x.a, &x.a.Scheduler, loop.Shell{Flush: func() {}, Now: func() int64 { return x.now }, Host: host})
	result := x.do(func(ctx context.Context) error {
		return x.a.Offload(ctx, l, "work", func() error { return wire.CodeFull })
	})
	require.Len(t, host.work, 1)
	host.work[0]()()
	l.Poll()
	require.ErrorIs(t, *result, wire.CodeFull)
}

func TestTickWaitsUpToTwoPeriodsForTheOutputOfTheLast(t *testing.T) {
	x := newAITest(t, func(c *Config) { c.Writing = func() bool { return true } })
	x.a.StartTicks(10*time.Millisecond, func(_ context.Context, dt time.Duration) error { x.Note("%v", dt); return nil })
	for range 29 {
		x.tick(int64(time.Millisecond))
	}
	require.Empty(t, x.Heard())
	x.tick(int64(time.Millisecond))
	require.Equal(t, []string{"30ms"}, x.Heard())
}

func failingTask(context.Context) error { return errTooPoor }

func explode(m map[int]int) { m[0] = 1 }

func TestReportsNameTheHandler(t *testing.T) {
	const here = "github.com/otpd/otpd/internal/repository/aicore."
	x := newAITest(t)
	x.a.Do(context.Background(), failingTask, nil)
	err := x.reported()
	require.EqualError(t, err, "repository: "+here+"failingTask: not enough gold")
	require.Equal(t, []any{"handler", here + "failingTask", "err", errTooPoor}, repository.LogAttrs(err))

	a := x.made("Flippy", Place{})
	x.Say = func(context.Context, *coretest.AvatarAI, string) error { return errTooPoor }
	x.step(&wire.Update{DO: a.ID(), Version: do.Version{Inc: 1, N: 2}, Fields: coretest.Values(t, x.class, "Say", "hi")})
	err = x.reported()
	require.EqualError(t, err, fmt.Sprintf("repository: OnSay of Avatar %s: not enough gold", a.ID()))
	require.Equal(t, []any{"handler", "OnSay", "class", "Avatar", "do", a.ID(), "err", errTooPoor}, repository.LogAttrs(err))
	require.Equal(t, []any{"err", errTooPoor}, repository.LogAttrs(errTooPoor))
}

func TestStackOfAPanicHasOnlyTheGamesFunctions(t *testing.T) {
	x := newAITest(t)
	x.Say = func(context.Context, *coretest.AvatarAI, string) error { explode(nil); return nil }
	x.step(&wire.Update{DO: x.made("Flippy", Place{}).ID(), Version: do.Version{Inc: 1, N: 2}, Fields: coretest.Values(t, x.class, "Say", "hi")})
	require.Regexp(t, `nil map, in \S+aicore\.explode \(.*, called by \S+\.OnSay \([^,]*\)$`, x.reported().Error())
}

func TestOnlyDevModeRefusesARowFromAnotherGoroutine(t *testing.T) {
	for dev, want := range map[bool]error{true: loop.ErrOffLoop, false: loop.ErrNoHandler} {
		x := newAITest(t, func(c *Config) { c.Dev = dev })
		x.a.Scheduler.OwnLoop()
		require.Equal(t, dev, x.a.Scheduler.OnLoop())
		result := make(chan error)
		go func() { result <- x.a.RemoveRow(coretest.PetID(1), x.class, 0) }()
		require.ErrorIs(t, <-result, want)
	}
}

// A wait that works only when it need not wait would fail at random.
func TestWaitOutsideOfAHandlerFailsEvenIfItIsOver(t *testing.T) {
	x := newAITest(t)
	var list loop.Waitlist
	require.ErrorIs(t, list.Until(&x.a.Scheduler, t.Context(), "wait", func() bool { return true }), loop.ErrNoHandler)
}
