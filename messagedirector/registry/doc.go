// Package registry decides which processes of a cluster are alive, and which daemon leads. It is a pure core: a [Keeper] does no I/O,
// reads no clock and starts no goroutine. Package messagedirector runs one for each node, and the simulation runs many.
//
// The registry has a [Record] for each node. Every keeper has a copy. One daemon, the registrar, has the original: it changes records by
// compare-and-set, and publishes each change with its term and a revision. The highest term counts.
//
//   - A node renews its record six times per lease. A node that has seen no renewal of another for a whole lease, in which it ran and
//     renewed its own, declares that one dead and runs its will.
//   - A daemon that hears nothing of the registry for a second, claims it from the arbiter, which is the database. If
//     the registrar has left or its port is closed, the oldest daemon claims at once. The daemon that the
//     arbiter has elected is the leader. The others get time to renew their leases with it, but that of its predecessor counts from when it fell silent.
//   - If the arbiter is away, too, the daemons tell each other so, and the oldest of a majority continues the registry as a deputy. A
//     deputy does not lead. It keeps leases alive, so that the world goes on.
//   - No daemon is declared dead unless the arbiter confirms the registrar: nobody could take over what it has. The arbiter first bars it
//     from elections, so that it cannot replace the leader that has declared it dead.
//   - A silent daemon that has the only copy of a shard is not declared dead for [ReprieveTime], as long as its port
//     accepts connections.
//   - A registrar that has lost touch with most daemons declares nobody dead until they have had time to replace it.
//   - A registrar that hears neither the arbiter nor a majority resigns. A daemon without a registrar waits, however long it takes,
//     unless it hosts nothing and the arbiter knows of a leader. Any other process gives up after three leases.
package registry
