// Package fleet simulates the daemons of a cluster in one goroutine, from a seed. Each runs the cores that ship, registry.Keeper and
// placement.Core. The bus, the database and the shards are models: a shard is a chain of changes, which its owner sends to its
// standby, and releases to the world when that has them.
//
// Daemons end in order, die, stand still and are started again, links are cut, and the database is away. oracle.go has what must hold.
package fleet
