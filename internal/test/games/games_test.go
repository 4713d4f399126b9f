package games

import (
	"flag"
	"math/rand/v2"
	"testing"

	"github.com/otpd/otpd/internal/rig/shrink"
)

const defaultGames = 20

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first game; 0: a random one")
	games     = flag.Int("games", defaultGames, "how many games to play")
	shrinks   = flag.Int("shrink", 3, "how many failures to shrink; the others are only listed")
	trace     = flag.Bool("trace", false, "log what happens in each game")
)

// TestGames plays generated games.
func TestGames(t *testing.T) {
	seen := playGames(t, generate)

	for _, sight := range sights {
		t.Logf("%d games have had %s", seen[sight], sight)

		if seen[sight] == 0 && *firstSeed == 1 && *games >= defaultGames {
			t.Errorf("no game has had %s: give its verb more weight", sight)
		}
	}
}

// playGames returns how many games have had each of sights.
func playGames(t *testing.T, generate func(seed uint64) Game) map[string]int {
	first := *firstSeed
	if first == 0 {
		first = rand.Uint64N(1e12) + 1
	}

	t.Logf("seeds %d to %d", first, first+uint64(*games)-1)

	failed, stamps, seen := 0, 0, map[string]int{}
	for seed := first; seed < first+uint64(*games); seed++ {
		g := generate(seed)
		r := play(t, g)
		stamps += r.stamps

		for _, sight := range r.seen {
			seen[sight]++
		}

		if *trace {
			t.Logf("%s\n%s", goText(g), r.story())
		}

		if r.fault == "" {
			continue
		}

		t.Errorf("seed %d: %s: %.300s\n\tgo test ./internal/test/games -run '%s$' -seed %d -games 1",
			seed, r.fault, r.detail, t.Name(), seed)

		failed++
		if failed <= *shrinks {
			small := shrink.Minimal(g, func(g Game) bool { return play(t, g).fault == r.fault })
			t.Logf("seed %d shrinks to\n\n%s\n\n%s", seed, goText(small), play(t, small).story())
		}
	}

	t.Logf("%d games have failed. In the others, %d verbs have moved a token", failed, stamps)

	return seen
}
