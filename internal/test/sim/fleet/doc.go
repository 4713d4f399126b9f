// Package fleet simulates the daemons of a cluster in one goroutine, from a seed. Each runs the cores that ship, registry.Keeper and
// placement.Core. The bus, the database and the shards are models: a shard is a chain of changes, which its owner sends to its
// standby, and releases to the world when that has them.
//
// Daemons end in order, die, stand still and are started again, links are cut, and the database is away. oracle.go has what must hold.
//
// With [RunRoles], the daemons also spread the roles of a game, by placement.Spreader and placement.Bidder. They have
// different releases, and starts fail: everywhere for a while, or on one machine for good. See gameoracle.go.
package fleet
