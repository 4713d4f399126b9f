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
