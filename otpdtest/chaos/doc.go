// Package chaos tests a game with random players and random faults, and then checks that its goods add up.
//
// You give [Run] the game as main has it, a login, some actions of players, and a check. It plays them in the simulated
// worlds of package otpdtest, with double clicks, logouts, slow links, sleeping zones, updates, killed games and
// daemons, database stalls, hours of downtime, days that pass, and a deleted account. Then it lets everything settle,
// and calls the check, which reads objects with [All] and messages with [Waiting]. A failure prints its seed,
// and the few steps that still cause it.
//
// The guide is https://github.com/otpd/otpd/blob/main/docs/games/chaos.md.
package chaos
