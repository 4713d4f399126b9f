// Package repl is otpd repl and otpd bots: a small language for playing in any world, without its Go types.
//
// A session speaks the JSON form of the client protocol. As a player it has a WebSocket to an agent (player.go). As an AI it joins the
// bus, and process.go translates. docs/games/repl.md has the language.
package repl
