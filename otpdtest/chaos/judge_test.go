package chaos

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
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/wire"
)

// failingTimer is a test whose action starts a timer that returns err.
func failingTimer(err error) Test[Hero] {
	return realm{act: func(h *HeroAI, _ int64) error {
		h.repo.After(time.Millisecond, func(context.Context) error { return err })
		return nil
	}}.test("act")
}

func TestOnlyTransientErrorsAfterAFaultAreExcused(t *testing.T) {
	stall := cause(stallDatabase, 5*time.Second)
	require.Empty(t, failureOf(t, failingTimer(ai.CodeUnknown), stall, act))
	require.Contains(t, failureOf(t, failingTimer(ai.CodeUnknown), act), "a handler failed")

	test := failingTimer(errors.New("out of dragons"))
	require.Contains(t, failureOf(t, test, stall, act), "out of dragons")

	test.Allow = []string{"dragons"}
	require.Empty(t, failureOf(t, test, stall, act))
}

func TestAdviceAboutAStallIsExcused(t *testing.T) {
	test := realm{act: func(h *HeroAI, _ int64) error {
		h.Gold++
		h.Kills++
		_, err := ai.Insert(h.repo, &Opened{})
		return err
	}}.test("act")
	test.Options = []otpdtest.Option{otpdtest.FailOnAdviceOf("0.7.0")}

	twice := step{Event: act.Event, Twice: true}
	require.Empty(t, failureOf(t, test, cause(stallDatabase, 30*time.Second), twice, twice))
}

func TestEventsBeyondTheirRateAreExcused(t *testing.T) {
	test := realm{}.test()
	test.Actions["act"] = func(_ context.Context, _ *Player, me *Hero) error { return me.Wave.Send(none{}) }

	twice := step{Event: act.Event, Twice: true}
	require.Empty(t, failureOf(t, test, twice, twice))
}

type HeroView struct{ Hero }

func (*HeroView) OnGenerate() { panic("oops") }

func TestPanicsFail(t *testing.T) {
	inAction, inStart, inView := realm{}.test(), realm{}.test("act"), realm{}.test("act")
	inAction.Actions["act"] = func(context.Context, *Player, *Hero) error { panic("oops") }
	inView.Views = func(r *do.Registry) error { return r.Behave(func() *HeroView { return &HeroView{} }) }
	inStart.Game = func() server.Game {
		game := realm{}.game()
		game.Start = func(*ai.Repository) error { panic("oops") }
		return game
	}

	for name, test := range map[string]Test[Hero]{
		"action":  inAction,
		"start":   inStart,
		"view":    inView,
		"call":    realm{act: func(*HeroAI, int64) error { panic("oops") }}.test("act"),
		"restore": realm{onRestore: func(*realm) error { panic("oops") }}.test("act"),
		"job":     realm{onRestore: addPanickingJob}.test("act"),
	} {
		t.Run(name, func(t *testing.T) {
			require.Contains(t, failureOf(t, test, cause(slowDatabase, time.Second), act), "oops")
		})
	}
}

func addPanickingJob(r *realm) error {
	worker, err := jobs.NewWorker(r.repo, jobs.Config{Log: silent})
	if err != nil {
		return err
	}
	if _, err := jobs.Insert(r.repo, "mail", "", none{}, time.Time{}); err != nil {
		return err
	}

	defer worker.Start()
	return jobs.Handle(worker, "mail", jobs.Policy{}, func(context.Context, jobs.Task, none) error { panic("oops") })
}

func TestErrorsThatNoFaultCausesAreNotExcused(t *testing.T) {
	for _, code := range []wire.Code{wire.CodeEpoch, wire.CodeReadOnly, wire.CodeDiskFull, wire.CodeDBError} {
		require.Contains(t, failureOf(t, failingTimer(code), cause(slowDatabase, time.Second), act), code.String())
	}
}

// The old process of an update still has a call when the daemon crashes, and the new process takes the role first.
func TestARoleThatIsLostDuringAnUpdateIsExcused(t *testing.T) {
	test := realm{}.test()
	test.Actions["act"] = func(ctx context.Context, _ *Player, me *Hero) error { return Call(ctx, &me.Nap, none{}) }

	for pause := time.Millisecond; pause < 100*time.Millisecond; pause *= 2 {
		call := step{Event: act.Event, Pause: 15 * time.Millisecond}
		replace := step{Event: &event{fault: update}, Pause: pause}
		require.Empty(t, failureOf(t, test, call, replace, cause(killDaemon, 0)), pause)
	}
}
