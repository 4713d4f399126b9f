// Package cluster runs the roles of a daemon in one goroutine: the real cores, with a queue for a network and a number
// for a clock. Nothing happens unless its owner says so, and what happens is the same each time.
//
// Package otpdtest builds the worlds of games' tests on it, and package story the scenarios that show a whole cluster.
package cluster
