package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

var mines = flag.Int("mines", 10, "how many towns with a pool to simulate")

// TestMines has work change hands in every way, through the faults of a town. The first one runs twice.
func TestMines(t *testing.T) {
	tier.Integration(t)
	first := *seed
	if first == 0 {
		first = rand.Uint64N(1e12) + 1
	}

	met := map[string]int{}
	for s := first; s < first+uint64(*mines); s++ {
		r, situations, err := RunMines(t, s, opts)
		if err != nil {
			fmt.Println(strings.Join(r.Trace, "\n"))
			t.Fatalf("%.600v\ngo test ./internal/test/sim -run TestMines -seed %d -mines 1", err.Error(), s)
		}
		for name, n := range situations {
			met[name] += n
		}

		if s == first && *mines > 1 {
			again, _, _ := RunMines(t, s, opts)
			require.Equal(t, r.Hash, again.Hash, "seed %d: the second run was another one", s)
		}
	}

	t.Log(met)
	require.True(t, len(met) >= 8 || *mines < 10, "each situation was met")
}
