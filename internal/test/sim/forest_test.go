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

var forests = flag.Int("forests", 4, "how many towns with forests to simulate")

// In these forests something rare happens across shards, which once doubled an object or wood.
func TestRareForests(t *testing.T) {
	tier.Integration(t)
	for name, seed := range map[string]uint64{
		"a cell is due to sleep during its OnZoneWake":     1230033,
		"a bundle is committed after the game was updated": 1230130,
		"a cell is read again during its OnZoneWake":       393883131963,
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := RunForest(t, seed, opts)
			require.NoError(t, err)
		})
	}
}

// TestForests counts all wood in rows, memory and bags through the faults of a town. The first one runs twice.
func TestForests(t *testing.T) {
	tier.Integration(t)
	first := *seed
	if first == 0 {
		first = rand.Uint64N(1e12) + 1
	}
	t.Logf("seeds %d to %d", first, first+uint64(*forests)-1)
	met := map[string]int{}
	for s := first; s < first+uint64(*forests); s++ {
		r, done, err := RunForest(t, s, opts)
		for work, n := range done {
			met[work] += n
		}
		if err != nil {
			if !t.Failed() {
				fmt.Println(strings.Join(r.Trace, "\n"))
			}
			t.Errorf("%.600v\ngo test ./internal/test/sim -run TestForests -seed %d -forests 1", err.Error(), s)
		}
		if s == first && *forests > 1 {
			again, _, _ := RunForest(t, s, opts)
			require.Equal(t, r.Hash, again.Hash, "seed %d: the second run was another one", s)
		}
	}
	t.Log(met)
	require.True(t, len(met) >= 14 || *forests < 4, "each kind of work was done")
}
