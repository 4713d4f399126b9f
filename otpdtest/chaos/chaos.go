package chaos

import (
	"context"
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/server"
)

// Test describes a game and its players. T is what a player has after the login, which is usually the avatar. Game,
// Login, Actions and Check are required.
type Test[T any] struct {
	// Game returns what main passes to server.Main. Each role runs as a process of its own, and Game is called again
	// whenever one starts. So it must create the game's variables anew, as the start of a program does.
	Game func() server.Game

	// Login runs as a handler of the player's client, at the start of each session. See [Guest].
	Login func(ctx context.Context, p *Player) (*T, error)

	// Actions are what players do.
	Actions Actions[T]

	// Check fails t if the world is wrong. It is called several times for each world, after that has settled.
	Check func(t testing.TB, s *Snapshot)

	// Views registers the behaviours of a client, after the game's Classes.
	Views func(r *do.Registry) error

	// Options are those of each world, such as otpdtest.FailOnAdviceOf. Seed and Database have no effect.
	Options []otpdtest.Option

	// Allow has parts of log lines, and of reports about stranded messages, that do not fail the test.
	Allow []string

	Seeds    int           // the number of worlds; 0: 12
	Players  int           // in each world; 0: 4
	Steps    int           // actions in each world; 0: 300
	Downtime time.Duration // the longest one; 0: 6 hours
}

// Actions has the actions of players by their names. Each runs as a handler of the player's client, and me is what
// Login has returned. An error means that the action was refused. That fails the test only if it never succeeds.
type Actions[T any] map[string]func(ctx context.Context, p *Player, me *T) error

// Run plays a world for each seed from 1 to test.Seeds, and ends the test at the first one that fails.
//
// The environment variable OTPDTEST_SEEDS selects other seeds: one, such as 7, or a range, such as 1-200.
func Run[T any](t testing.TB, test Test[T]) {
	t.Helper()

	cfg, err := newConfig(test)
	if err != nil {
		t.Fatalf("chaos: %v", err)
	}
	first, last, err := parseSeeds(os.Getenv(seedsVariable), cfg.Seeds)
	if err != nil {
		t.Fatalf("chaos: %v", err)
	}

	total := newTally()
	for seed := first; seed <= last; seed++ {
		stop := warnOfTimeout(t, seed, func(text string) { fmt.Fprintln(os.Stderr, text) })
		result := playSeed(t, cfg, seed)
		stop()

		if result.failure != nil {
			t.Fatal(explain(t, cfg, seed, result))
		}
		total.add(result)
	}
	t.Log(total.summary(cfg.actionNames))

	// The replay of a few seeds need not reach every action.
	if last-first+1 >= uint64(cfg.Seeds) {
		if err := total.checkSuccess(cfg.actionNames); err != nil {
			t.Fatal(err)
		}
	}
}

// playSeed plays the plan of a seed. If only the deletion of an account fails a test that knows nothing of deletions,
// that is advice, and no further world of the test has one.
func playSeed(t testing.TB, cfg *config, seed uint64) result {
	t.Helper()

	first := play(t, cfg, seed, newPlan(cfg, seed))
	if first.failure == nil || first.knowsDeletions || !slices.ContainsFunc(first.steps, step.isDeletion) {
		return first
	}

	cfg.keepsAccounts = true
	second := play(t, cfg, seed, newPlan(cfg, seed))
	if second.knowsDeletions {
		return first
	}
	if second.failure != nil {
		return second
	}

	// A failure that comes and goes by itself must not pass for that of the deletion.
	for range confirmations {
		if again := play(t, cfg, seed, first.steps); again.failure == nil || again.failure.kind != first.failure.kind {
			return first
		}
	}

	t.Logf("chaos: seed %d fails only when an account is deleted, so the worlds delete none. Call WithDeleted "+
		"where your check adds up goods, and pass otpdtest.FailOnAdviceOf(%q). The failure: %s",
		seed, deletionsSince, first.failure.text)
	return second
}
