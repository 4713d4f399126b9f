package chaos

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/otpdtest"
)

func TestWorldsStartAllOverTheWeek(t *testing.T) {
	from := time.Date(2027, 3, 24, 15, 0, 0, 0, time.UTC)
	weekdays, hours := map[time.Weekday]bool{}, map[int]bool{}
	for seed := range uint64(12) {
		start := startOf(seed, from)
		require.WithinRange(t, start, from, from.Add(7*day))
		weekdays[start.Weekday()], hours[start.Hour()] = true, true
	}
	require.Len(t, weekdays, 7)
	require.Greater(t, len(hours), 5)
	require.Equal(t, "23:59:58", startOf(4, from).Format(time.TimeOnly))

	test := realm{}.test("act")
	require.Equal(t, "Mon 2200-02", play(t, configOf(t, test), 1, nil).began.Format("Mon 2006-01"))
	test.Options = []otpdtest.Option{otpdtest.StartAt(from)}
	require.Equal(t, startOf(1, from), play(t, configOf(t, test), 1, nil).began)
}

// timesOf returns when the calls of Hero.Act have arrived in a world.
func timesOf(t *testing.T, then func(h *HeroAI, calls int) error, steps ...step) (times []time.Time) {
	test := realm{act: func(h *HeroAI, _ int64) error {
		times = append(times, h.repo.Now())
		return then(h, len(times))
	}}.test("act")

	require.Empty(t, failureOf(t, test, steps...))
	return times
}

func TestPlayersActOnBothSidesOfMidnight(t *testing.T) {
	idle := func(*HeroAI, int) error { return nil }
	times := timesOf(t, idle, act, cause(leapToMidnight, 500*time.Millisecond), act, act)

	midnight := times[0].Truncate(day).Add(day)
	require.WithinRange(t, times[1], midnight.Add(-500*time.Millisecond), midnight)
	require.WithinRange(t, times[2], midnight, midnight.Add(time.Second))
}

func TestPlayersActWhileAnAlarmBecomesDue(t *testing.T) {
	var due time.Time
	setAlarm := func(h *HeroAI, calls int) error {
		if calls > 1 {
			return nil
		}
		due = h.repo.Now().Add(7 * day)
		return errors.Join(sendIn(h.realm, day, &h.Gain, 0), sendIn(h.realm, 2*day, &h.Gain, 0), h.Wake.Set(due))
	}

	leap := cause(leapToMessage, 500*time.Millisecond)
	leap.Event.seed = 2 // the third kind, after the lottery's draw and the gains
	times := timesOf(t, setAlarm, act, leap, act, act)
	require.WithinRange(t, times[1], due.Add(-501*time.Millisecond), due)
	require.WithinRange(t, times[2], due, due.Add(time.Second))
}

func TestLeapGivesUpOnAChainThatCatchesUp(t *testing.T) {
	r := play(t, configOf(t, relayEvery(5*time.Second)), 1, []step{act, cause(leapDays, 10*day)})

	require.Nil(t, r.failure)
	require.Regexp(t, `skips \d+m\w*, and no further because of Hero.Relay`, r.journal[1].text)
	require.Contains(t, strings.Join(r.log, ""), "Hero.Relay repeats too often")
}

func TestLeapGoesOnPastAStuckMessage(t *testing.T) {
	test := realm{act: func(h *HeroAI, _ int64) error {
		return ai.To[Lottery](h.repo, do.WellKnown(99)).Draw.Send(none{}) // nobody creates that root
	}}.test("act")
	test.Check, test.Allow = func(testing.TB, *Snapshot) {}, []string{"Lottery.Draw"}
	r := play(t, configOf(t, test), 1, []step{act, cause(leapDays, 3*day)})

	require.Equal(t, "the clock skips 3d", r.journal[1].text)
}

func TestLeapWaitsForActionsThatAreUnderWay(t *testing.T) {
	r := play(t, configOf(t, realm{}.test("act")), 1, []step{{Event: act.Event}, cause(leapDays, day)})

	require.Nil(t, r.failure)
	require.Equal(t, []error{nil}, r.journal[0].outcomes)
}

func TestLeapEndsAnOutageFirst(t *testing.T) {
	steps := []step{cause(killGame, 40*time.Second), cause(stallDatabase, 40*time.Second), cause(leapDays, 3*day), act}
	r := play(t, configOf(t, realm{}.test("act")), 1, steps)

	require.Nil(t, r.failure)
	require.Equal(t, "the clock skips 3d", r.journal[2].text)
	require.Equal(t, []error{nil}, r.journal[3].outcomes)
}

func TestDefaultWorldsPlayOnEachDayOfTheWeek(t *testing.T) {
	tier.Integration(t)

	weekdays := map[time.Weekday]bool{}
	test := realm{act: func(h *HeroAI, _ int64) error {
		weekdays[h.repo.Now().UTC().Weekday()] = true
		return nil
	}}.test("act")

	Run(t, test)
	require.Len(t, weekdays, 7)
}

func TestStepsShowTheirArguments(t *testing.T) {
	test := realm{}.test()
	test.Actions["act"] = func(ctx context.Context, p *Player, me *Hero) error {
		_, _ = me.Act.Call(ctx, 42)
		_ = Call(ctx, &me.Donate, me.ID())
		_ = p.SignIn(ctx)
		return Call(ctx, &me.Act, 43)
	}
	test.Actions["wave"] = func(_ context.Context, _ *Player, me *Hero) error { return me.Wave.Send(none{}) }

	twice := act
	twice.Twice = true
	r := play(t, configOf(t, test), 1, []step{twice, {Event: &event{action: "wave"}}})

	const first = `^Mon Feb 24 [\d:.]{12}  player1: act Act\(42\) Donate\(…\w{6}\) Guest\(secret\) …, twice`
	require.Regexp(t, first, r.journal[0].String())
	require.Contains(t, fmt.Sprint(r.journal[1]), "player1: wave Wave() (ok)")
}
