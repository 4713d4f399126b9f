package daemon

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/rig/testpg"
)

// With three daemons, the loser of an election is no majority against the winner. With four, the two losers are.
func TestOneOfFourDaemonsSucceedsALeaderThatStops(t *testing.T) {
	t.Parallel()
	db := testpg.URL(t)
	var all []*wholeServer
	for i := range 4 {
		all = append(all, startTally(t, tallyOptions{name: fmt.Sprint("daemon", i), db: db}))
	}

	settledLeader := func() (index int) {
		eventually(t, "all daemons know each other, and one leads", func() bool {
			index = slices.IndexFunc(all, func(s *wholeServer) bool { return s.node.Leads() != 0 })
			return index >= 0 && !slices.ContainsFunc(all, func(s *wholeServer) bool {
				daemons, complete := s.node.Daemons()
				return !complete || len(daemons) != len(all)
			})
		})
		return index
	}

	const stops = 6
	first := all[settledLeader()].node.Leads()
	for range stops {
		i := settledLeader()
		require.NoError(t, all[i].Stop())
		all[i] = startTally(t, tallyOptions{name: all[i].cfg.NodeName, db: db})
	}
	require.Equal(t, first+stops, all[settledLeader()].node.Leads(), "each stop is followed by one election")
}
