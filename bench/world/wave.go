package world

import "time"

// Wave is what the players of bench/lobby have seen while they came in. They print it as JSON.
type Wave struct {
	Entries  []time.Time     // when each was logged in, and saw its surroundings
	Calls    []time.Duration // the round trips of players who were in
	Failures int             // how often a client gave up, and its player had to start it again
}
