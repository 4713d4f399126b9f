package messagedirector

import (
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A request to the database role gets one answer, or its sender hears LinkLost, wherever the role moves meanwhile:
//
//   - It has one receiver, also while a node knows of two that have the role.
//   - The role answers all that it gets until it unsubscribes, and its director all that comes later.
//   - A node that has had the role owes these answers until it says goodbye, after it has confirmed that all requests have arrived. If it
//     ends in any other way, LinkLost names the role, even if that has a successor.

var databaseRole = do.Control(do.RoleDatabase)

// followDatabase notes that a peer has taken the database role, or asks one that has given it up to confirm the last requests. Called under
// the director's mu, after the table was changed: no more requests are routed there.
func (n *Node) followDatabase(p *peer, s *wire.BusSubscribe) {
	switch {
	case slices.Contains(s.AddChannels, databaseRole):
		p.owes = math.MaxUint64
	case slices.Contains(s.RemoveChannels, databaseRole):
		n.syncs++
		p.owes = n.syncs
		p.queue(&wire.BusSync{Number: n.syncs})
	}
}
