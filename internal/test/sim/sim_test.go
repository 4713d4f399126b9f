package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
)

var (
	seeds = flag.Int("seeds", 20, "how many worlds to simulate")
	seed  = flag.Uint64("seed", 1, "the first seed; 0: a fresh one")
	opts  Options
)

func init() { opts.Flags(flag.CommandLine) }

// TestSeeds simulates random worlds, each twice: rules 1 to 4, 17 to 124 and 154 to 169 under delay and loss.
func TestSeeds(t *testing.T) {
	first := *seed
	if first == 0 {
		first = rand.Uint64N(1e12) + 1
	}
	t.Logf("seeds %d to %d", first, first+uint64(*seeds)-1)
	var sum Counters
	for s := first; s < first+uint64(*seeds); s++ {
		r, err := Run(s, opts)
		if err != nil {
			for _, line := range r.Trace {
				fmt.Println(line)
			}
			require.NoError(t, err, "go test ./internal/test/sim -run TestSeeds -seed %d -seeds 1", s)
		}
		require.GreaterOrEqual(t, r.Steps, 2000, "seed %d", s)
		again, err := Run(s, opts)
		require.NoError(t, err)
		require.Equal(t, r.Hash, again.Hash, "seed %d: the second run was another one", s)
		sum.Add(r.Counters)
	}
	for _, c := range sum.Table() {
		t.Logf("%6d %s", c.N, c.Name)
		if c.Must && *seeds >= 100 {
			require.NotZero(t, c.N, "no %s in %d seeds", c.Name, *seeds)
		}
	}
}

// TestMoves simulates some worlds in which partitions move at difficult moments. Each known mistake about that shows in one of them.
func TestMoves(t *testing.T) {
	tier.Integration(t)
	moved := 0
	for s := range uint64(32) {
		if s == 0 {
			s = 60 // children of which a parent that has moved has not heard
		}
		r, err := Run(s, Options{Shards: 3})
		require.NoError(t, err)
		moved += r.Counters.Moved
	}
	require.Greater(t, moved, 25)
}

// TestOrderOfHandlers simulates worlds in which some handlers of a sequence are refused: see relay.
func TestOrderOfHandlers(t *testing.T) {
	tier.Integration(t)
	var sum Counters
	for s := range uint64(12) {
		r, err := Run(s+1, Options{Calm: true})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -calm -seed %d", s+1)
		sum.Add(r.Counters)
	}
	require.Greater(t, sum.Relays, 12)
	require.Greater(t, sum.RanAgain, 12)
}

// In these worlds something rare but correct happens, which the checks must accept.
func TestRareWorlds(t *testing.T) {
	for name, seed := range map[string]uint64{
		"two AIs write a party and a plan at once":                558229002255,
		"an agent dies before it has written a leave":             558229002758,
		"a queued set uses an alias that has left and comes back": 558229015038,
		"a standby repeats an event while a session moves":        995229010239,
		"players are in an object of a bundle whose AI dies":      996229016053,
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Run(seed, Options{})
			require.NoError(t, err)
		})
	}
}

// Only the standby gets an AI's Create. The AI joins again and finds no object, and then the shard moves.
func TestNoStaleInputAfterARejoin(t *testing.T) {
	_, err := Run(2342, Options{Shards: 2})
	require.NoError(t, err)
}

// An AI dies just after it has created a child in another shard than the parent's, and the parent's shard moves.
func TestChildOfADeadAIEnters(t *testing.T) {
	_, err := Run(998229015015, Options{})
	require.NoError(t, err)
}

// A batch without versions is under way when the database role dies, and arrives after a newer one of the next role.
func TestLateBatchOfADeadDatabaseRole(t *testing.T) {
	_, err := Run(999229008229, Options{})
	require.NoError(t, err)
}

// TestHandlersGiveWay simulates worlds in which handlers wait for a silent database, and those behind them are withdrawn.
func TestHandlersGiveWay(t *testing.T) {
	tier.Integration(t)
	var sum Counters
	for s, end := *seed, *seed+uint64(*seeds/4); s < end || sum.GaveWay == 0 && s < end+20; s++ {
		r, err := Run(s, Options{Silences: true, Calm: s%2 == 1, Steps: 4000})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -silences -calm=%t -steps 4000 -seed %d", s%2 == 1, s)
		sum.Add(r.Counters)
	}
	t.Logf("%d of %d sequences", sum.GaveWay, sum.Relays)
	require.NotZero(t, sum.GaveWay)
}

// TestPayments simulates worlds in which whole machines die while gold is paid: rule 169.
func TestPayments(t *testing.T) {
	tier.Integration(t)
	var sum Counters
	// Only about one world in ten depends on the outcome record after the death of a coordinator.
	for s := range uint64(*seeds) {
		r, err := Run(*seed+s, Options{Payments: true, Steps: 5000})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -payments -steps 5000 -seed %d", *seed+s)
		sum.Add(r.Counters)
	}
	require.Positive(t, sum.LettersTaken)
	require.Positive(t, sum.LettersInConflict)
	require.GreaterOrEqual(t, sum.CoffersPaid, *seeds*50)
	require.GreaterOrEqual(t, sum.StatesDied, *seeds)
}

// TestDungeons simulates worlds with private parents that go when their last player has left. Every other one has no failures.
func TestDungeons(t *testing.T) {
	tier.Integration(t)
	var sum Counters
	// Few worlds have a move that comes too late, and which ones changes with the code.
	for s, end := *seed, *seed+uint64(*seeds/2); s < end || sum.DungeonsMissed == 0 && s < end+100; s++ {
		r, err := Run(s, Options{Dungeons: true, Calm: s%2 == 0, Shards: 3, Steps: 5000})
		require.NoError(t, err, "go run ./internal/test/sim/cmd/simulate -dungeons -calm=%t -shards 3 -steps 5000 -seed %d", s%2 == 0, s)
		sum.Add(r.Counters)
	}
	t.Logf("%d deleted, %d moves too late, %d objects seen, %d watched", sum.DungeonsDeleted, sum.DungeonsMissed, sum.DungeonsSeen, sum.FriendsSeen)
	require.Greater(t, sum.DungeonsDeleted, *seeds)
	require.NotZero(t, sum.DungeonsMissed)
	require.NotZero(t, sum.DungeonsSeen)
	require.NotZero(t, sum.FriendsSeen)
}
