package chaos

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// reportAfterFounding returns the report of a world in which a guild is founded.
func reportAfterFounding(t testing.TB, check func(testing.TB, *Snapshot)) string {
	test := realm{}.test("found")
	test.Check = check
	cfg, err := newConfig(test)
	require.NoError(t, err)
	return explain(t, cfg, 1, play(t, cfg, 1, []step{{Event: &event{action: "found"}}}))
}

func TestReportHasAllThatTheCheckSays(t *testing.T) {
	report := reportAfterFounding(t, func(t testing.TB, s *Snapshot) {
		t.Error([]string{"no guild", "a guild"}[len(All[Guild](s))])
		t.Error("and more")
	})
	require.Regexp(t, "(?s)no guild.*and more.*With all steps.*a guild", report)

	require.Contains(t, reportAfterFounding(t, func(t testing.TB, _ *Snapshot) { t.Skip() }), "cannot skip")
}

func TestShrunkFailureThatDoesNotRepeatIsReported(t *testing.T) {
	checks := 0
	report := reportAfterFounding(t, func(t testing.TB, _ *Snapshot) {
		checks++
		require.Greater(t, checks, 3)
	})
	require.Contains(t, report, "A second run went differently")
}

// hurried is a test whose timeout has come.
type hurried struct{ testing.TB }

func (hurried) Deadline() (time.Time, bool) { return time.Now().Add(-time.Second), true }

func TestTimeoutIsExplained(t *testing.T) {
	report := reportAfterFounding(hurried{t}, func(t testing.TB, _ *Snapshot) { t.Fail() })
	require.Contains(t, report, "raise -timeout")
	require.NotContains(t, report, "differently")

	said := make(chan string)
	defer warnOfTimeout(hurried{t}, 7, func(text string) { said <- text })()
	require.Contains(t, <-said, "seed 7")
}

func TestLoginMustReturnSomething(t *testing.T) {
	test := realm{}.test("act")
	var nobody *Hero
	test.Login = func(context.Context, *Player) (*Hero, error) { return nobody, nil }
	require.Contains(t, failureOf(t, test), "neither a value nor an error")
}
