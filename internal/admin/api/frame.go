package api

import (
	"encoding/json"
	"slices"

	"github.com/otpd/otpd/do"
)

// Prefix is the start of every path.
const Prefix = "/api/v1"

// Error is the body of every answer whose status is not 2xx.
type Error struct {
	Error string `json:"error"`           // a sentence
	Field string `json:"field,omitempty"` // the field whose value was refused, if that is the reason
}

// Role says what an operator may do. Each role may do all that the ones before it may.
type Role string

// The roles.
const (
	RoleAnybody   Role = "anybody"   // of a route that needs no login; no operator has it
	RoleViewer    Role = "viewer"    // reads, except private fields
	RoleModerator Role = "moderator" // writes to players, kicks and bans them
	RoleDeveloper Role = "developer" // reads private fields, changes objects, manages operators
)

// Roles returns the roles that operators can have, the weakest first.
func Roles() []Role { return []Role{RoleViewer, RoleModerator, RoleDeveloper} }

// Includes reports whether r may do all that least may.
func (r Role) Includes(least Role) bool {
	need := slices.Index(Roles(), least)
	return least == RoleAnybody || need >= 0 && slices.Index(Roles(), r) >= need
}

// Silent is a daemon whose part is missing from an answer.
type Silent struct {
	ID     do.ID  `json:"id"`
	Name   string `json:"name"`
	Reason string `json:"reason"`
}

// Hidden says why a value is not shown.
type Hidden string

// The reasons.
const (
	Private Hidden = "private" // players who see the object do not get it, and the operator is no developer
	Secret  Hidden = "secret"  // no operator gets it
)

// Value is the value of a field, or the argument or result of a call, as one role may see it. Both members are missing if there is none.
type Value struct {
	Value  json.RawMessage `json:"value,omitempty"`
	Hidden Hidden          `json:"hidden,omitempty"`
}

// JSONOf returns the JSON of what a person has typed as a value: the text itself if it is JSON, and otherwise as a string. If the
// field is a string, 12 and true are strings, too.
func JSONOf(text string, isString bool) json.RawMessage {
	if json.Valid([]byte(text)) && (!isString || text[0] == '"') {
		return json.RawMessage(text)
	}
	quoted, _ := json.Marshal(text) // cannot fail
	return quoted
}
