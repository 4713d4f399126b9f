// Package scores keeps leaderboards in rows. Games' processes and operators' tools share it, and it reaches the
// database only through a [Store].
//
// A handler never touches a board. It inserts a [RankedChange], so two handlers cannot conflict. Some process then
// applies the waiting changes of a board in one transaction, which removes them, writes each [RankedEntry], and writes
// the [RankedBoard] with its version. So a change counts once however many processes try, and a board's counts always
// match its entries.
//
// The counts divide a board into ranges of a few hundred entries. A rank is the sum of the ranges before an entry, plus
// the entries before it in its own range, which the database counts. Unlike an index in memory, that needs no loading
// after a restart, and gives the same answer in every process.
//
// # Files
//
//	rows.go      declares the three classes, and converts their rows
//	position.go  turns a score into a text that sorts best first
//	counts.go    has the ranges of a board
//	store.go     has the three tables
//	apply.go     applies the waiting changes of a board
//	ranges.go    checks and splits ranges
//	read.go      finds pages and ranks
//	entrant.go   finds and removes all scores of some entrants
//	sweep.go     finds work that a crash has left, and removes dropped boards
//
// The tests of package ai/boards use all of it in whole worlds.
package scores
