// Package tablestore keeps the pushed versions of a game's tables in rows, and has what the game's processes, the admin
// API and migrate plan must agree on.
//
// A table has one row of the class TableHistory, which lists its versions, and each version has its cells in some rows
// of the class TablePart. A push is one transaction of all these rows, on the condition that the history is unchanged.
// So no crash leaves half a version, and of two operators who push at once, the second is refused.
//
// Nothing is written when a version starts. Which one is in force follows from the history and the world's clock, so
// a downtime cannot make it miss its start. Version 0, the file that the game ships, is not stored. It is in force
// while no pushed version is.
package tablestore
