package fleet

import (
	"flag"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/tier"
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

func TestSpreadRoles(t *testing.T) {
	tier.Integration(t)
	var counts RoleCounts
	for s := *seed; s < *seed+uint64(*seeds+3)/4; s++ { // a run takes several times as long as one of TestSeeds
		if err := RunRoles(s, &counts); err != nil {
			t.Fatalf("%v\ngo test ./internal/test/sim/fleet -run TestSpreadRoles -seed %d -seeds 1", err, s)
		}
	}

	t.Logf("%+v", counts)
	for field, n := range reflect.ValueOf(counts).Fields() {
		require.True(t, *seeds < 100 || n.Int() > 0, "no %s", field.Name)
	}
}

// A daemon is restarted while no role can start. Random troubles seldom leave the others alone for that long.
func TestDaemonJoinsWhileNoRoleStarts(t *testing.T) {
	for s := range uint64(4) {
		require.NoError(t, run(s, new(Counts), func(f *fleet) {
			f.game = newGame(f, new(RoleCounts))
			f.game.releases, f.game.outage = 1, period{25 * second, playTime}
			f.after(20*second, func() {
				f.machines[0].noDB = period{f.now + second, f.game.outage.from} // so the next daemon starts no earlier
				f.machines[0].daemon.end()
			})
		}))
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

// The daemons that lose an election must not make a majority against its winner, which they have not heard yet. The
// second winner would not know a daemon that has joined the first.
func TestOneDaemonSucceedsALeaderThatStops(t *testing.T) {
	for s := range uint64(*seeds) {
		require.NoError(t, run(s, new(Counts), func(f *fleet) {
			f.downtime, f.alone = 2*second, playTime
			for i := range time.Duration(5) {
				f.after((15+15*i)*second+f.within(second), f.restartLeader)
			}
		}))
	}
}

// restartLeader stops the leader in order, and requires one election, and no other end of a daemon.
func (f *fleet) restartLeader() {
	all, elections, started := f.daemons(), f.counts.Elections, len(f.all)
	leader := all[slices.IndexFunc(all, func(p *process) bool { return p.keeper.Leads() != 0 })]
	leader.end()

	f.after(12*second, func() {
		if n := f.counts.Elections - elections; n != 1 {
			f.fail("%d daemons have succeeded %s", n, leader.name)
		}
		for _, p := range slices.Concat(all, f.all[started:]) {
			if p != leader && p.placer != nil && p.gone {
				f.fail("%s has ended after the stop of %s", p.name, leader.name)
			}
		}
	})
}

// An owner without a complete standby stands still.
func TestOnlyCopyStalls(t *testing.T) {
	for name, c := range map[string]struct {
		stall              time.Duration
		shards             int
		taker              bool // another daemon takes shards, and its copies break just before the stall
		dead, loaded, lost int
	}{
		"it goes on": {stall: 25 * second, shards: 1},
		"also if another daemon could restart it": {stall: 25 * second, shards: 1, taker: true},
		"also with several shards":                {stall: 6 * second, shards: 3, taker: true},
		"too late, it saves the world":            {stall: 40 * second, shards: 1, dead: 1, loaded: 1},
		"unless that was claimed":                 {stall: 40 * second, shards: 1, taker: true, dead: 1, lost: 1},
		"or has several shards":                   {stall: 40 * second, shards: 2, dead: 1, lost: 2},
	} {
		t.Run(name, func(t *testing.T) {
			for s := range uint64(8) {
				var got Counts
				require.NoError(t, run(s, &got, func(f *fleet) { f.stallOnlyCopy(c.shards, c.taker, c.stall) }))

				want := []int{c.dead, c.loaded, c.lost}
				require.Equal(t, want, []int{got.DeclaredDead, got.Loaded, got.Takeovers}, "seed %d", s)
			}
		})
	}
}

func (f *fleet) stallOnlyCopy(shards int, taker bool, stall time.Duration) {
	f.shards, f.db.shards = make([]truth, shards), make([]row, shards)
	f.rough, f.spaced, f.alone = true, false, playTime
	for _, m := range f.machines[1:] {
		m.state = taker
	}

	f.after(20*second, func() {
		all := f.daemons()
		owner := all[slices.IndexFunc(all, func(p *process) bool { return p.states[0] != nil })]
		owner.stop = period{f.now, f.now + stall}
		f.troubled = owner.stop.to
		for _, p := range all {
			p.breakStandby(0)
		}
	})
	f.after(75*second, func() { // in the end, each shard needs a standby
		f.machines[1].state = true
		f.machines[1].daemon.end()
	})
}

func TestSeedGivesTheSameRun(t *testing.T) {
	var first, again Counts
	for s := range uint64(5) {
		require.NoError(t, Run(s, &first))
		require.NoError(t, Run(s, &again))
	}
	require.Equal(t, first, again)
}
