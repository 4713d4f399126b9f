package api

import "time"

// Sums answers GET /api/v1/sums: the sums that the setting sums declares, over the last day. The parameter since (RFC 3339, or a duration
// before now) leaves out older points.
type Sums struct {
	Sums   []Sum    `json:"sums"`
	Silent []Silent `json:"silent,omitempty"`
}

// Sum is a total over all rows in the database, whether their objects are in memory or not.
type Sum struct {
	Name      string     `json:"name"`
	Terms     []string   `json:"terms"`               // Avatar.Gold; a class alone counts its rows
	Threshold string     `json:"threshold,omitempty"` // a larger change between two counts is a jump: 1000, or 5%
	Points    []SumPoint `json:"points"`              // oldest first
	Alarm     bool       `json:"alarm"`               // it has jumped in the last ten minutes
	Error     string     `json:"error,omitempty"`     // why the last count failed
}

// SumPoint is one count.
type SumPoint struct {
	Time  time.Time `json:"time"`
	Value float64   `json:"value"`
	Jump  bool      `json:"jump,omitempty"`
}

// Gains answers GET /api/v1/sums/{name}/gains: the objects whose changes in the history have added most to a sum, or taken most from it.
//
//	since, until  RFC 3339, or a duration before now. Without both: around the last jump, or all of the history if there was none
//	limit         default 10, at most 1000
type Gains struct {
	Since   time.Time `json:"since"` // later than asked for if the history begins later
	Until   time.Time `json:"until"`
	Net     float64   `json:"net"`     // of all objects. What else has moved the sum has bypassed the history, as new rows do
	Objects []Gain    `json:"objects"` // by the size of Net, largest first
	Silent  []Silent  `json:"silent,omitempty"`
}

// Gain is what the changes of one object have added to a sum.
type Gain struct {
	Net     float64 `json:"net"` // negative for a loss
	Changes int     `json:"changes"`
	Largest Change  `json:"largest"` // it also names the object
}
