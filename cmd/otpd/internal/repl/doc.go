// Package repl is otpd repl and otpd bots: a small language for playing in any world, without its Go types.
// docs/games/repl.md has the language.
//
// A session runs commands (commands.go), and reaches the world through its peer. A player's peer is the Go client,
// with a Mirror in the place of Go types (player.go, inputs.go). An AI's peer is a member of the bus (process.go).
// Either one keeps the session's view up to date (view.go).
package repl
