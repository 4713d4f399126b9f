package api

import "time"

// WorldMap answers GET /api/v1/map: the tree of parents, with their zones. Poll it about once a second. Traffic is measured only
// while somebody polls, so the first answer has none.
type WorldMap struct {
	Time       time.Time   `json:"time"`
	Objects    int         `json:"objects"`    // in memory, in the whole world
	Containers []Container `json:"containers"` // ordered by id
	Truncated  int         `json:"truncated"`  // containers that were left out: those with the fewest objects
	Silent     []Silent    `json:"silent,omitempty"`
}

// Container is an object that has children, a grid, doors or zones that sleep.
type Container struct {
	ID      string    `json:"id"`
	Class   string    `json:"class"`            // empty if its children are there, but it is not
	Name    string    `json:"name,omitempty"`   // the value of its field Name
	Parent  string    `json:"parent,omitempty"` // absent for a root
	Zone    uint32    `json:"zone"`             // where it is below its parent
	Objects int       `json:"objects"`          // its children
	Grid    *MapGrid  `json:"grid,omitempty"`
	Doors   []MapDoor `json:"doors"`
	Zones   []MapZone `json:"zones"`           // those with objects, traffic or a phase, ascending
	Paged   bool      `json:"paged,omitempty"` // its zones without a phase are asleep

	// Reasons has the zones that are awake for each reason, ascending: interest, ahead, game, player, awake, neighbor
	// and walker. A zone may have several. One without any is about to sleep.
	Reasons map[string][]uint32 `json:"reasons,omitempty"`
}

// MapGrid is a do.Grid: cell (col, row) is zone Start + row*Cols + col, and the origin of coordinates is the centre of the rectangle.
type MapGrid struct {
	Start  uint32  `json:"start"`
	Cols   int32   `json:"cols"`
	Rows   int32   `json:"rows"`
	Cell   float64 `json:"cell"`   // edge of a cell, in the unit of positions
	Radius int32   `json:"radius"` // how many cells a player sees in each direction
}

// MapDoor is a do.Edge: a way from a zone of the container to another location, such as an interior.
type MapDoor struct {
	Name   string `json:"name"`
	From   uint32 `json:"from"`
	Parent string `json:"parent"`
	Zone   uint32 `json:"zone"`
	See    bool   `json:"see"` // one can see through it
}

// MapZone is a zone of a container.
type MapZone struct {
	Zone     uint32  `json:"zone"`
	Objects  int     `json:"objects"`
	Owned    int     `json:"owned"`    // objects that a session owns
	Watchers int     `json:"watchers"` // sessions that have the zone open
	Updates  float64 `json:"updates"`  // values that were set and events, of its objects, per second
	Bytes    float64 `json:"bytes"`    // of their values, per second, before they are multiplied by watchers
	// Phase is absent unless the container is paged. A zone wakes by queued, loading and, the first time, generating. Then it is awake, or
	// toolarge. It goes to sleep by closing and unloading.
	Phase string `json:"phase,omitempty"`
	Held  bool   `json:"held,omitempty"` // it has another reason than neighbor or walker: see Container.Reasons
}

// MapObjects answers GET /api/v1/map/{parent}: the children of a container. Parameters:
//
//	zone   only this zone
//	at     as they were at a time in the history: RFC 3339, or a duration before now, such as 90s
//	limit  default 10000, at most 100000; objects with an owner come first
type MapObjects struct {
	Time    time.Time   `json:"time"`
	Parent  string      `json:"parent"`
	Total   int         `json:"total"` // may be more than are listed
	Objects []MapObject `json:"objects"`
	Silent  []Silent    `json:"silent,omitempty"`
}

// MapObject is a dot on the map.
type MapObject struct {
	ID    string `json:"id"`
	Class string `json:"class"`
	Name  string `json:"name,omitempty"`
	Zone  uint32 `json:"zone"`
	// X and Y are absent if the class has no field with the keyword position, or named Pos or Position, and in the past if that field is latest.
	X     *float64 `json:"x,omitempty"`
	Y     *float64 `json:"y,omitempty"`
	Owner string   `json:"owner,omitempty"` // the id of the session that owns it
}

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

// AIProcess is an AI. One that does not answer in time has no Report, and is listed only if it runs objects.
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
	Slow      []SlowHandler `json:"slow"`              // slowest first
	Faults    []AIPanic     `json:"faults"`            // the last panics, newest first
	Retries   []AIRetries   `json:"retries,omitempty"` // most frequent first
}

// AIRetries says how often the handlers of an AI process have run again for one cause.
type AIRetries struct {
	Cause string `json:"cause"`
	Count uint64 `json:"count"`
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
