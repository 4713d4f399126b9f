package chaos

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
)

func TestMessageForNextWeekStrandsIfItsGoneMethodFails(t *testing.T) {
	test := realm{faulty: "deposit", act: func(h *HeroAI, _ int64) error {
		guild, err := ai.Insert(h.repo, &Guild{})
		return errors.Join(err, sendIn(h.realm, 7*24*time.Hour, &ai.To[Guild](h.repo, guild).Deposit, 0))
	}}.test("act", "disband")

	require.Empty(t, failureOf(t, test, act))
	require.Regexp(t, "Guild.Deposit.*failed", failureOf(t, test, act, step{Event: &event{action: "disband"}}))
}

func TestGoneMethodOfAMessageForNextWeekIsChecked(t *testing.T) {
	pledge := func(h *HeroAI, _ int64) error {
		h.Gold--
		guild, err := ai.Insert(h.repo, &Guild{})
		return errors.Join(err, sendIn(h.realm, 7*24*time.Hour, &ai.To[Guild](h.repo, guild).Pledge, 1))
	}
	steps := []step{act, {Event: &event{action: "disband"}}}

	require.Empty(t, failureOf(t, realm{act: pledge}.test("act", "disband"), steps...))
	require.Contains(t, failureOf(t, realm{act: pledge, faulty: "refund"}.test("act", "disband"), steps...), "add up")
}

func TestOverdueMessageIsStranded(t *testing.T) {
	test := realm{act: func(h *HeroAI, _ int64) error {
		return ai.To[Lottery](h.repo, do.WellKnown(99)).Draw.Send(none{}) // nobody creates that root
	}}.test("act")
	test.Check = func(testing.TB, *Snapshot) {}
	require.Regexp(t, "stranded: Lottery.Draw.* is waiting", failureOf(t, test, act))

	test.Allow = []string{"Lottery.Draw"}
	require.Empty(t, failureOf(t, test, act))
}

func relayEvery(period time.Duration) Test[Hero] {
	return realm{act: func(h *HeroAI, _ int64) error {
		return h.Relay.Send(Baton{Due: h.repo.Now(), Period: int64(period)})
	}}.test("act")
}

func TestChainCatchesUpBeforeTheCheck(t *testing.T) {
	tier.Integration(t)

	test := relayEvery(time.Second)
	test.Check = func(t testing.TB, s *Snapshot) {
		audit(t, s)
		require.True(t, Waiting[Baton](s, "Hero.Relay")[0].Arg.Due.After(s.Now()))
	}

	r := play(t, configOf(t, test), 1, []step{act, cause(maintenance, 4*time.Hour)})
	require.Nil(t, r.failure)
	require.Greater(t, r.journal[2].at.Sub(r.began), 4*time.Hour+restTime+patience, "the test needs a longer downtime")
}

func TestChainWithoutPausesIsCheckedConsistently(t *testing.T) {
	tier.Integration(t)

	require.Empty(t, failureOf(t, relayEvery(0), act))
}

func TestMethodOfAMessageForTomorrowIsChecked(t *testing.T) {
	gainIn := func(d time.Duration) Test[Hero] {
		test := realm{act: func(h *HeroAI, _ int64) error { return sendIn(h.realm, d, &h.Gain, 1) }}.test("act")
		test.Check = func(t testing.TB, s *Snapshot) {
			for _, h := range All[Hero](s) {
				require.EqualValues(t, startGold, h.Gold, "it has arrived")
			}
		}
		return test
	}
	require.Contains(t, failureOf(t, gainIn(24*time.Hour), act), "it has arrived")

	r := play(t, configOf(t, gainIn(20*24*time.Hour)), 1, []step{act})
	require.Nil(t, r.failure)
	require.Contains(t, strings.Join(r.log, ""), "Hero.Gain")
}
