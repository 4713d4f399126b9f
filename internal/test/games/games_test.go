package games

import (
	"flag"
	"math/rand/v2"
	"testing"

	"github.com/otpd/otpd/internal/rig/shrink"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the seed of the first game; 0: a random one")
	games     = flag.Int("games", 20, "how many games to play")
	shrinks   = flag.Int("shrink", 3, "how many failures to shrink; the others are only listed")
	trace     = flag.Bool("trace", false, "log what happens in each game")
)

// TestGames plays generated games.
func TestGames(t *testing.T) { playGames(t, generate) }

func playGames(t *testing.T, generate func(seed uint64) Game) {
	first := *firstSeed
	if first == 0 {
		first = rand.Uint64N(1e12) + 1
	}

	t.Logf("seeds %d to %d", first, first+uint64(*games)-1)

	failed, stamps := 0, 0
	for seed := first; seed < first+uint64(*games); seed++ {
		g := generate(seed)
		r := play(t, g)
		stamps += r.stamps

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
}
