// Command bench measures otpd beside Colyseus with a game running, and writes the tables of docs/performance.md.
//
//	go run ./bench -list                          # the rows
//	go run ./bench -rows grid -for 5s -runs 1
//	go run ./bench -rows groups-tick -before HEAD~10 -ratios  # at once with an earlier commit
//	go run ./bench -page docs/performance.md      # all rows, as make performance does
//
// It needs Linux on x86-64 with two cores that nothing else uses, npm for Colyseus and Bun, and PostgreSQL's programs for transfers. It runs
// in the root of a checkout. The servers have core 0 and the generator has core 1. Everything stays on loopback.
//
//	world/     the classes
//	game/      otpd's side
//	crowd/     the game for bytes, budgets and slow links
//	fog/       the game with and without fog of war
//	lobby/     the game for logins and idle sessions, and its players, who use the Go client of the same commit
//	colyseus/  the same game for Colyseus
//	floor/     a server that does nothing but read and write
//	load/      the generator for all other rows
//	statecost/ a benchmark of its own: the core of a shard's owner, with forty machines
//	loss/      another one: the C# client by QUIC and by WebSocket, while packets are lost
//	build.sh   builds them, and the game of otpd new with a larger map
package main
