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

// Container is an object that has children, a grid or doors.
type Container struct {
	ID      string    `json:"id"`
	Class   string    `json:"class"`            // empty if its children are there, but it is not
	Name    string    `json:"name,omitempty"`   // the value of its field Name
	Parent  string    `json:"parent,omitempty"` // absent for a root
	Zone    uint32    `json:"zone"`             // where it is below its parent
	Objects int       `json:"objects"`          // its children
	Grid    *MapGrid  `json:"grid,omitempty"`
	Doors   []MapDoor `json:"doors"`
	Zones   []MapZone `json:"zones"` // those with objects or traffic, ascending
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
