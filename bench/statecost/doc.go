// Package statecost measures how much of its one core a shard's owner needs for a world on forty machines.
//
//	go test ./bench/statecost -run xxx -benchtime 1x -bench .
//
// It drives a real State and its log in virtual time, with the messages that AIs, agents, the database role and a
// standby would send. Each machine runs a map, and waits for the roles of all others. Each player walks without a
// pause, changes cells every 5 s, trades every 20 s, and has a position that is saved every 10 s.
// A row's name has the number of players and the setting report_every.
//
//	cores           CPU time of the State's thread for each second of the world, in the State and its log
//	encoding-cores  the same for encoding each record and output once
//	B/player/s      the size of these
//
// Routing, the transport, and the garbage collector's own threads are left out, so a real daemon needs more. The
// package needs Linux.
package statecost
