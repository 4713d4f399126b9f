package stateserver

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// ScanPool calls visit for each seat of a pool that has a process, with the load that it has last reported. pool is any
// of its seats. Only the State of partition 0 has them.
func (s *State) ScanPool(pool do.Channel, visit func(seat do.Channel, load wire.PoolLoad)) {
	for _, x := range s.roles.poolOf(pool) {
		if !x.process.IsZero() {
			visit(x.ai, x.seat.load)
		}
	}
}
