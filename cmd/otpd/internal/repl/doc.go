// Package repl is otpd repl and otpd bots: a small language for playing in any world, without its Go types.
//
// A session exchanges frames of the client protocol with an agent (player.go), or as an AI with the bus (process.go). Its commands are
// JSON, which wire.JSON translates. Values stay encoded until a command reads them (session.go). docs/games/repl.md has the language.
package repl
