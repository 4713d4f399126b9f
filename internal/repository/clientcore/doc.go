// Package clientcore is the engine of a game's client. It is a pure core: no I/O, no clock, no randomness. Package
// client drives a [Client] behind a connection, and the simulation drives it without one:
//
//	c.Start(now)
//	c.Receive(bytes, datagram, now)
//	c.Tick(now)                       at c.Next() at the latest
//	c.TakeOutput() repository.Output
//
// Handlers run on the scheduler of package loop. Package repository has what a client does like an AI, such as applying
// a value to a Go object. Prediction and the timeline are subpackages: predict, playback and stage.
//
// A client's handler is no transaction. It runs once, and its changes leave when it returns or waits, as one set for
// each object. The server judges each set, move and event by itself. A handler that fails is undone as far as it has
// not been sent.
//
// # Files
//
// The session:
//
//	client.go       Client: its settings, hello and goodbye
//	agentlink.go    one connection: frames, heartbeats and liveness
//	clock.go        the estimate of the server's time
//	frames.go       what each frame from the agent does
//	patches.go      maps and lists that arrive as patches
//	return.go       a session that outlives its connection or its agent, and Login
//	maintenance.go  the end of a maintenance
//	interest.go     interests
//
// Objects:
//
//	object.go       Object: how it enters and leaves
//	apply.go        values and events from others
//	find.go         finding objects by id and type
//	owned.go        waiting for an own object
//	ownerview.go    the second Go object of an own one
//	cache.go        Go objects that are kept when they leave the view
//	deferred.go     OnGenerate that waits for its turn
//	timing.go       the intervals of positions, and queued inputs
//	mirror.go       records without Go objects
//	untyped.go      how a program without Go types gets such a client
//
// Handlers, and what they send:
//
//	handler.go      the life of a handler
//	timer.go        the game's timers
//	link.go         Save, Move, Walk and events
//	calls.go        calls to the server, and from it
//	changes.go      how changed fields become ops, or are undone
//	untracked.go    changes that were made through a Go variable
//	write.go        sets and moves, and their answers
//	latest.go       latest values, which travel as datagrams and are repeated on the stream after 200 ms
package clientcore
