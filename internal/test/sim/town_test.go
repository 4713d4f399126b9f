package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

var towns = flag.Int("towns", 10, "how many towns to simulate")

// In these worlds logins once waited for their whole deadline, or ended their client.
func TestRareLogins(t *testing.T) {
	tier.Integration(t)
	t.Run("the game is killed while it hands over", func(t *testing.T) {
		_, _, err := RunTown(t, 1230700014, opts)
		require.NoError(t, err)
	})
	t.Run("the game dies before it answers a first login", func(t *testing.T) {
		_, _, err := RunTown(t, 1230700426, opts)
		require.NoError(t, err)
	})
	t.Run("the game and the first shard are both gone", func(t *testing.T) {
		_, _, err := RunForest(t, 1235016, opts)
		require.NoError(t, err)
	})
}

// TestTowns checks that players can play after each fault. The first town runs twice.
func TestTowns(t *testing.T) {
	tier.Integration(t)
	first := *seed
	if first == 0 {
		first = rand.Uint64N(1e12) + 1
	}
	t.Logf("seeds %d to %d", first, first+uint64(*towns)-1)
	sum := map[string]int64{}
	for s := first; s < first+uint64(*towns); s++ {
		r, met, err := RunTown(t, s, opts)
		if err != nil {
			if !t.Failed() {
				for _, line := range r.Trace {
					fmt.Println(line)
				}
			}
			t.Errorf("%v\ngo test ./internal/test/sim -run TestTowns -seed %d -towns 1", err, s)
		}
		if s == first {
			again, _, _ := RunTown(t, s, opts)
			require.Equal(t, r.Hash, again.Hash, "seed %d: the second run was another one", s)
		}
		for field, n := range reflect.ValueOf(met).Fields() {
			sum[field.Name] += n.Int()
		}
	}
	t.Log(sum)
	for name, n := range sum {
		require.True(t, n > 0 || *towns < 100, "no %s in %d towns", name, *towns)
	}
}
