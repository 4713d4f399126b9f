// Package fleet simulates the daemons of a cluster in one goroutine, from a seed. Each runs the cores that ship, registry.Keeper and
// placement.Core. The bus, the database and the shards are models: a shard is a counter that only its memory has in full.
//
// Daemons end in order, die, stand still and are started again, links are cut, and the database is away. oracle.go has what must hold.
package fleet
