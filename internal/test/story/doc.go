// Package story runs the scenarios in the testdata directory at the top of the tree, each with a whole cluster. They show what
// the programs of a game do and hear. The scenarios of each role show the messages in between.
//
//	# Flippy says something, and Dot hears it.
//
//	send flippy flippy Say="Hello!"
//	----
//	ai1: flippy says "Hello!"
//	dot: flippy says "Hello!"
//
// Everything in a story is the real core of its role: two state servers, a client agent, the database role over its backend in
// memory, and the object repositories of AIs and clients. They run in one goroutine, and each command runs until nothing is under
// way any more. Time stands still until a story says `wait`. The game is in game_test.go, the commands are in
// commands_test.go.
//
// go test ./internal/test/story -args -rewrite writes the output into the files, to be read as a diff.
package story
