package fleet

import (
	"flag"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	seeds = flag.Int("seeds", 100, "how many clusters to simulate")
	seed  = flag.Uint64("seed", 1, "the first seed")
)

// TestSeeds simulates random clusters: rules 11 and 139.
func TestSeeds(t *testing.T) {
	var counts Counts
	for s := *seed; s < *seed+uint64(*seeds); s++ {
		if err := Run(s, &counts); err != nil {
			t.Errorf("%v\ngo test ./internal/test/sim/fleet -seed %d -seeds 1", err, s)
		}
	}
	t.Logf("%+v", counts)
	for field, n := range reflect.ValueOf(counts).Fields() {
		require.True(t, *seeds < 100 || n.Int() > 0, "no %s in %d seeds", field.Name, *seeds)
	}
}

func TestSeedGivesTheSameRun(t *testing.T) {
	var first, again Counts
	for s := range uint64(5) {
		require.NoError(t, Run(s, &first))
		require.NoError(t, Run(s, &again))
	}
	require.Equal(t, first, again)
}
