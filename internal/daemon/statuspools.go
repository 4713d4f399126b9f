package daemon

import (
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

// Pool is a role whose processes all run at once: see ai.Config.Pool.
type Pool struct {
	Name    string       `json:"name"`
	Members []PoolMember `json:"members"`
}

// PoolMember is a process of a pool, with the load that it has last reported. It reports once a second.
type PoolMember struct {
	Process   Process `json:"process"`
	Instances uint32  `json:"instances"`
	Objects   uint32  `json:"objects"`
}

// seatLoad is what the State of partition 0 knows of a PoolMember.
type seatLoad struct {
	AI                 do.ID
	Instances, Objects uint32
}

// pools returns the names of the pools that the game in this process has.
func (h *Hosted) pools() (names []string) {
	for _, a := range h.AIs {
		if a.Pool {
			names = append(names, a.Name)
		}
	}
	return names
}

// pools describes the pools, given the rest of the status. There are none while the State of partition 0 is away.
func (d *Daemon) pools(ctx context.Context, s *Status) (pools []Pool) {
	var inDaemons []string
	for _, daemon := range s.Daemons {
		inDaemons = append(inDaemons, daemon.Pools...)
	}

	// A process of a pool announces no role, and its program has the pool's name. Other such names have no seats.
	names, peers := slices.Clone(inDaemons), d.director.Stats().Peers
	self, describe := d.describer(peers)
	processes := map[do.ID]Process{self.ID: self}
	for _, peer := range peers {
		processes[peer.Node] = describe(peer)
		name := peer.Program.Of
		if name != "" && !slices.ContainsFunc(s.AIRoles, func(r AIRole) bool { return r.Role == name }) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	names = slices.Compact(names)

	seats := d.askForSeats(ctx, s, names)
	for _, name := range names {
		members := []PoolMember{}
		for _, seat := range seats[name] {
			nodes, here := d.director.Subscribers(do.AI(seat.AI))
			if here {
				nodes = append(nodes, self.ID)
			}
			if len(nodes) > 0 {
				members = append(members, PoolMember{processes[nodes[0]], seat.Instances, seat.Objects})
			}
		}

		slices.SortFunc(members, func(a, b PoolMember) int { return a.Process.compare(b.Process) })
		if len(members) > 0 || (seats != nil && slices.Contains(inDaemons, name)) {
			pools = append(pools, Pool{name, members})
		}
	}
	return pools
}

// askForSeats returns the result of ownSeats at the daemon that hosts partition 0, or nil.
func (d *Daemon) askForSeats(ctx context.Context, s *Status, pools []string) map[string][]seatLoad {
	if len(pools) == 0 {
		return nil
	}
	if d.cluster == nil {
		return d.ownSeats(ctx, pools)
	}

	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	hasRoles := func(h Hosts) bool { return slices.Contains(h.Partitions, 0) }
	for _, daemon := range s.Daemons {
		if daemon.State != StateSilent && slices.ContainsFunc(daemon.Hosts, hasRoles) {
			var told result
			_ = d.node.Ask(ctx, daemon.ID, order{Seats: pools}, &told) // the rest of the status is still of use
			return told.Seats
		}
	}
	return nil
}

// ownSeats returns the seats that have a process, by pool. It returns nil unless the State of partition 0 answers here.
func (d *Daemon) ownSeats(ctx context.Context, pools []string) (seats map[string][]seatLoad) {
	host := d.hosting.hostOf(0)
	if host == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	_ = host.Inspect(ctx, func(state *stateserver.State) {
		seats = map[string][]seatLoad{}
		for _, name := range pools {
			seats[name] = nil
			state.ScanPool(aicore.RoleChannel(name), func(ai do.Channel, load wire.PoolLoad) {
				seats[name] = append(seats[name], seatLoad{ai.ID, load.Instances, load.Objects})
			})
		}
	})
	return seats
}
