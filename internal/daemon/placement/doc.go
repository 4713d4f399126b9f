// Package placement decides which daemon of a cluster runs which shard, its standby and the database role. It is a pure core: it does
// no I/O, reads no clock and starts no goroutine. Each daemon runs one [Core], and the simulation runs many.
//
// The leader gives one order at a time (lead.go). The owner of a shard finds a standby and hands over to it (owner.go), a standby takes over
// from an owner that is gone (standby.go), and a daemon ends without losing a shard (end.go). Orders travel on the bus, where a link is
// lossless or dead: each gets its answer, or its receiver disappears from the [View]. So nothing is repeated and nothing times out.
// A daemon that loses the database leaves its role and the lead to one that has not (reach.go).
// The leader also spreads the roles of a game, with a [Spreader] (roles.go), over the daemons that know their classes
// (releases.go). Each daemon has a [Bidder], which decides how its own games ask for their roles (bidder.go).
// docs/development/consistency.md has the steps.
package placement
