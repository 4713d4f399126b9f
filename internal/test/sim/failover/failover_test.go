package failover

import (
	"flag"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	seeds = flag.Uint64("seeds", 200, "how many worlds to simulate")
	first = flag.Uint64("seed", 1, "the first seed")
)

func TestSeeds(t *testing.T) {
	var count Counters
	for seed := *first; seed < *first+*seeds; seed++ {
		require.NoError(t, Run(seed, &count), "go test ./internal/test/sim/failover -seed %d -seeds 1", seed)
	}
	t.Logf("%+v", count)
	for v, i := reflect.ValueOf(count), 0; *seeds >= 200 && i < v.NumField(); i++ {
		require.NotZero(t, v.Field(i).Int(), v.Type().Field(i).Name)
	}
}

func TestSeedDecidesEverything(t *testing.T) {
	for seed := range uint64(20) {
		var once, again Counters
		require.NoError(t, Run(seed, &once))
		require.NoError(t, Run(seed, &again))
		require.Equal(t, once, again)
	}
}
