package api

import "time"

// Mute keeps a player from sending fields with the keyword chat.
type Mute struct {
	Reason string     `json:"reason"`
	Until  *time.Time `json:"until,omitempty"` // nil: it does not end
}

// NewMute is the body of PUT /api/v1/accounts/{account}/mute. DELETE lifts the mute. Both are answered by Muted.
type NewMute struct {
	Reason string `json:"reason"` // the player is told; 1 to 200 bytes
	For    string `json:"for"`    // such as 30m, 12h or 7d; or forever
}

// Muted is a player with the mute that is in force. It also answers GET /api/v1/accounts/{account}/mute.
type Muted struct {
	ID     string   `json:"id"` // of the account, or of a session without one
	Name   string   `json:"name"`
	Mute   *Mute    `json:"mute,omitempty"`
	Silent []Silent `json:"silent"` // daemons that will learn of the change from the database
}

// NewMaintenance is the body of PUT /api/v1/maintenance, which also replaces one that has begun. DELETE ends it.
type NewMaintenance struct {
	Reason  string   `json:"reason"`            // players are told; 1 to 200 bytes
	Until   string   `json:"until"`             // the expected end, which players are told: a time, or a duration
	Players []string `json:"players,omitempty"` // who may play besides the accounts with a role of the staff
}

// Maintenance answers GET /api/v1/maintenance, and the routes that change it.
type Maintenance struct {
	On     bool         `json:"on"`
	Reason string       `json:"reason,omitempty"`
	Until  *time.Time   `json:"until,omitempty"`
	Staff  []AccountRef `json:"staff"`  // who may play
	Silent []Silent     `json:"silent"` // daemons that will learn of the change from the database
}

// AccountRef names an account for people.
type AccountRef struct {
	ID   string `json:"id"`
	Name string `json:"name"`
}
