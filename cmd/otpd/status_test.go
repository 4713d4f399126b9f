package main

import (
	"encoding/json"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/daemon"
)

// status is what `otpd status` says of the cluster, asked at one daemon.
func (s *server) status() (all daemon.Status) {
	s.t.Helper()
	p := start(s.t, nil, otpd(s.t), "status", "--json", "--data="+s.data).succeeds()
	require.NoError(s.t, json.Unmarshal([]byte(p.out.String()), &all))
	return all
}

// leads reports whether the daemon leads its cluster.
func (s *server) leads() bool {
	s.t.Helper()
	return slices.ContainsFunc(s.status().Daemons, func(d daemon.DaemonStatus) bool {
		return slices.Contains(d.Roles, daemon.RoleLeader) && d.Agents[0].Address == s.addr
	})
}

// Any daemon of a cluster shows all of them, also those that have stopped to answer.
func TestClusterIsSeen(t *testing.T) {
	t.Parallel()
	_, all, game := square(t, 3)
	balanced(all...)
	var seen daemon.Status
	all[1].until(func() bool {
		seen = all[1].status()
		return !slices.ContainsFunc(seen.Daemons, func(d daemon.DaemonStatus) bool { return d.State != daemon.StateReady })
	}, "each daemon answers in time")
	require.Len(t, seen.Daemons, 3)
	require.Empty(t, seen.Vacant)
	require.Len(t, seen.Processes, 1)
	require.Equal(t, "hello", seen.Processes[0].Name)
	partitions, objects, roles := 0, uint64(0), []string(nil)
	for _, d := range seen.Daemons {
		roles = append(roles, d.Roles...)
		for _, h := range d.Hosts {
			partitions += len(h.Partitions)
			objects += h.Objects
		}
	}
	require.Equal(t, 9, partitions)
	require.EqualValues(t, 2, objects, "the square and its bell")
	require.ElementsMatch(t, []string{"agent", "agent", "agent", "state", "state", "state", daemon.RoleLeader, daemon.RoleDatabase}, roles)

	states := func() (states []daemon.State) {
		var now daemon.Status // to start otpd status may take longer than a daemon is silent before it is dead
		require.NoError(t, json.Unmarshal([]byte(all[0].get("http://"+all[0].admin+"/status")), &now))
		for _, d := range now.Daemons {
			states = append(states, d.State)
		}
		return states
	}
	game.kill()
	all[1].until(func() bool { return len(all[1].status().Processes) == 0 }, "the game is gone")
	all[2].signal(syscall.SIGSTOP)
	all[0].until(func() bool { return slices.Contains(states(), daemon.StateSilent) }, "it is silent")
	all[2].kill()
	all[0].until(func() bool {
		now := states()
		return len(now) == 3 && slices.Contains(now, daemon.StateDead)
	}, "it is dead")
}
