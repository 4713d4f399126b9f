// Package placement decides which daemon of a cluster runs which shard and the database role, and moves them. It is a pure core: it does
// no I/O, reads no clock and starts no goroutine. Each daemon runs one [Core], and the simulation runs many.
//
// The leader gives one order at a time (lead.go). Every daemon carries out orders, hands shards over and takes them (handover.go), and ends
// without losing any (end.go). Orders and snapshots travel on the bus, where a link is lossless or dead: each gets its answer, or its
// receiver disappears from the [View]. So nothing is repeated and nothing times out. docs/development/consistency.md has the steps.
package placement
