package fleet

import (
	"flag"
	"reflect"
	"slices"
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

// The leader and the others can both reach the database, so they race to declare each other dead. Random troubles seldom come to that.
func TestLeaderIsCutOff(t *testing.T) {
	for s := range uint64(16) {
		require.NoError(t, run(s, new(Counts), func(f *fleet) {
			f.rough, f.spaced, f.resets = true, true, s%2 == 0
			f.after(15*second+f.within(second), func() {
				all := f.daemons()
				m := all[slices.IndexFunc(all, func(p *process) bool { return p.keeper.Leads() != 0 })].machine
				deaf := period{f.now, f.now + recoveryTime}
				unheard := deaf
				if f.troubled = deaf.to; !f.resets {
					unheard.from += pingTime
				}
				for _, o := range f.machines {
					if o != m {
						m.cuts[o.index], o.cuts[m.index] = unheard, deaf
					}
				}
			})
		}))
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
