// Package conform is the conformance suite for client libraries, behind `otpd conform`. docs/games/writing-a-client.md describes the
// driver protocol, and README.md the scenario language.
//
// A driver is a thin program around a client library. Each WebSocket that it opens to the [Suite] is one [Driver], which plays one
// [Scenario] in a world of its own: a daemon, the test game, and relays between client and daemon that can cut and delay.
//
// Read in this order:
//
//	testdata/*.txt   the scenarios and vectors
//	game/            the classes of the test game
//	godriver/        the driver of the Go client
//	play.go          runs a scenario; the steps are in steps*.go and vectors.go
//	truth.go         what a client must see, computed from the state servers' objects
package conform
