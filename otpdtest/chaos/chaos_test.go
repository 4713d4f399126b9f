package chaos

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rig/tier"
	"github.com/otpd/otpd/server"
)

func TestFindsMessagesThatOutliveTheirTargets(t *testing.T) {
	tier.Integration(t)

	for feature, c := range map[string]struct {
		actions      []string
		reason, step string
	}{
		"guild":   {[]string{"found", "donate", "disband"}, "add up", ": disband"},
		"roll":    {[]string{"descend", "slay"}, "add up", ": slay"},
		"lottery": {[]string{"act"}, "2 draws an hour", "is killed"},
	} {
		t.Run(feature, func(t *testing.T) {
			reason, steps, _ := strings.Cut(reportOf(t, realm{faulty: feature}.test(c.actions...)), "These steps")
			require.Contains(t, reason, c.reason)

			steps, replay, _ := strings.Cut(steps, "\n\n")
			require.Contains(t, steps, c.step)
			require.LessOrEqual(t, strings.Count(steps, "\n"), 7, steps)
			require.Regexp(t, `^To replay it: OTPDTEST_SEEDS=\d+ go test -run '\^TestFinds\w+\$/\^`+feature, replay)
		})
	}
}

func TestCorrectGamePasses(t *testing.T) {
	test := Test[Hero]{Game: realm{}.game, Login: Guest[Hero], Actions: realmActions, Check: audit, Seeds: 1}
	if tier.All() {
		test.Seeds = 50
	}
	Run(t, test)
}

func TestEachAnsweredCallCountsAfterEveryFault(t *testing.T) {
	earn := func(h *HeroAI, _ int64) error {
		h.Kills++
		h.Gold++
		return nil
	}

	test := realm{act: earn}.test("act")
	test.Seeds, test.Steps = 3, 200
	test.Check = func(t testing.TB, s *Snapshot) {
		kills := 0
		for _, h := range All[Hero](s.WithDeleted()) {
			kills += int(h.Kills)
		}
		require.GreaterOrEqual(t, kills, s.Succeeded("act"), "an answered call is lost")
		require.Greater(t, s.Succeeded("act"), kills/2)
	}
	Run(t, test)
}

func TestSeedGivesTheSameRun(t *testing.T) {
	tier.Integration(t)

	cfg := configOf(t, realm{}.test("found", "donate", "disband", "descend", "slay"))
	journal := func(seed uint64) string { return fmt.Sprint(play(t, cfg, seed, newPlan(cfg, seed)).journal) }

	first := journal(3)
	require.Equal(t, first, journal(3))
	require.NotEqual(t, first, journal(4))
}

func TestEnvironmentSelectsSeeds(t *testing.T) {
	tier.Integration(t)

	test := realm{}.test("act")
	test.Login = func(context.Context, *Player) (*Hero, error) { return nil, errors.New("wrong password") }

	for _, seeds := range []string{"77", "77-80"} {
		t.Setenv(seedsVariable, seeds)
		require.Regexp(t, "seed 77: player1 cannot log in.*wrong password", reportOf(t, test))
	}
	for _, seeds := range []string{"x", "-1", "9-3", "1-"} {
		t.Setenv(seedsVariable, seeds)
		require.Contains(t, reportOf(t, test), "write a seed such as 7")
	}
}

func TestActionThatNeverSucceedsFails(t *testing.T) {
	test := realm{}.test("act", "slay")
	test.Seeds = 1
	require.Regexp(t, `(?s)^chaos: the action "slay" never succeeded.*no boss in town`, reportOf(t, test))

	test.Steps = 1
	require.Contains(t, reportOf(t, test), "was never tried")
}

func TestFailureThatDoesNotRepeatIsReported(t *testing.T) {
	tier.Integration(t)

	test, checks := realm{}.test("act"), 0
	test.Check = func(t testing.TB, _ *Snapshot) {
		checks++
		require.Greater(t, checks, 1, "only once")
	}
	require.Regexp(t, "(?s)only once.*A second run went differently", reportOf(t, test))
}

func TestShrinkingKeepsTheAssertionThatHasFailed(t *testing.T) {
	test := realm{}.test("found")
	test.Check = func(t testing.TB, s *Snapshot) {
		require.NotEmpty(t, All[Guild](s), "fails without steps")
		require.Empty(t, All[Guild](s), "fails with a guild")
	}

	cfg := configOf(t, test)
	failed := play(t, cfg, 1, []step{cause(logout, 0), {Event: &event{action: "found"}}})
	report := explain(t, cfg, 1, failed)
	require.Contains(t, report, "fails with a guild")
	require.NotContains(t, report, "logs out")
}

func TestBadInputIsExplained(t *testing.T) {
	withRole := func(role server.Game) func(*Test[Hero]) {
		game := realm{}.game()
		game.OtherRoles = []server.Game{role}
		return func(test *Test[Hero]) { test.Game = func() server.Game { return game } }
	}
	onlyLand := func(r *do.Registry) error { return r.Class(Land{}) }
	broken := func(*do.Registry) error { return errors.New("broken") }

	for want, spoil := range map[string]func(*Test[Hero]){
		"Game is missing":          func(test *Test[Hero]) { test.Game = nil },
		"Login is missing":         func(test *Test[Hero]) { test.Login = nil },
		"Actions is empty":         func(test *Test[Hero]) { test.Actions = nil },
		"Check is missing":         func(test *Test[Hero]) { test.Check = nil },
		"a name and a function":    func(test *Test[Hero]) { test.Actions["fly"] = nil },
		"cannot be negative":       func(test *Test[Hero]) { test.Players = -1 },
		"Downtime must be":         func(test *Test[Hero]) { test.Downtime = -1 },
		"allow every error":        func(test *Test[Hero]) { test.Allow = []string{""} },
		"Test.Views: broken":       func(test *Test[Hero]) { test.Views = broken },
		"needs Name and Classes":   withRole(server.Game{}),
		"two games have this role": withRole(server.Game{Name: "land", Classes: onlyLand}),
		"its Classes differ":       withRole(server.Game{Name: "isle", Classes: onlyLand}),
		"register classes: broken": withRole(server.Game{Name: "isle", Classes: broken}),
	} {
		test := realm{}.test("act")
		spoil(&test)
		require.Contains(t, reportOf(t, test), want)
	}
}
