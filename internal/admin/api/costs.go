package api

import "time"

// Costs answers GET /api/v1/costs: the fields and zones that send most, over the last few seconds. They are measured only while somebody polls this
// or the map, so the first answer is empty. The parameter limit is the length of each list; default 10.
type Costs struct {
	Seconds float64     `json:"seconds"` // for how long was measured
	Fields  []FieldCost `json:"fields"`  // most Delivered first, then most Bytes
	Zones   []ZoneCost  `json:"zones"`
	Silent  []Silent    `json:"silent,omitempty"`
}

// Cost is traffic, per second.
type Cost struct {
	Updates float64 `json:"updates"` // values that were set, and events
	Bytes   float64 `json:"bytes"`   // of their values
	// Delivered is the bytes of broadcast values times the sessions that have their zone open. Clients may receive less: agents skip
	// latest values under load, and send patches of large ones.
	Delivered float64 `json:"delivered"`
}

// FieldCost is the traffic of a field, in all objects of a class.
type FieldCost struct {
	Class string `json:"class"`
	Field string `json:"field"`
	Cost  Cost   `json:"cost"`
}

// ZoneCost is the traffic of the objects in a zone.
type ZoneCost struct {
	Parent   string `json:"parent"`
	Class    string `json:"class"` // of the parent
	Name     string `json:"name,omitempty"`
	Zone     uint32 `json:"zone"`
	Watchers int    `json:"watchers"`
	Cost     Cost   `json:"cost"`
}

// AIs answers GET /api/v1/ais: the AI processes, and what they run.
type AIs struct {
	AIs    []AIProcess `json:"ais"`
	Silent []Silent    `json:"silent,omitempty"`
}

// AIProcess is an AI. One that was built with an older release has no Report, and is listed only if it runs objects.
type AIProcess struct {
	ID      string       `json:"id"`
	Name    string       `json:"name,omitempty"`
	Objects int          `json:"objects"`
	Classes []ClassCount `json:"classes"` // of these objects, most first
	Report  *AIReport    `json:"report,omitempty"`

	Build  string `json:"build,omitempty"`  // of the game: see ai.Config.Build
	Schema string `json:"schema,omitempty"` // the beginning of its fingerprint
	Newest bool   `json:"newest,omitempty"` // no process with its role, or else its name, has a newer schema
}

// ClassCount is how many objects there are of a class.
type ClassCount struct {
	Class   string `json:"class"`
	Objects int    `json:"objects"`
}

// AIReport is what an AI process says about itself. Counts are since its start.
type AIReport struct {
	Ticks     uint64        `json:"ticks"`
	LateTicks uint64        `json:"late_ticks"` // began a whole period or more after they were due
	Panics    uint64        `json:"panics"`
	Slow      []SlowHandler `json:"slow"`   // slowest first
	Faults    []AIPanic     `json:"faults"` // the last panics, newest first
}

// SlowHandler is a handler that has kept all others of its process waiting for 10 ms or more. Time in which it waits for an answer does not count.
type SlowHandler struct {
	Handler string    `json:"handler"`
	Class   string    `json:"class,omitempty"`
	Object  string    `json:"object,omitempty"` // of the slowest run
	Count   uint64    `json:"count"`            // of slow runs
	Longest float64   `json:"longest_ms"`
	Last    time.Time `json:"last"`
}

// AIPanic is a handler that has panicked.
type AIPanic struct {
	Time    time.Time `json:"time"`
	Handler string    `json:"handler"`
	Class   string    `json:"class,omitempty"`
	Object  string    `json:"object,omitempty"`
	Error   string    `json:"error,omitempty"` // with the stack; only for developers
}
