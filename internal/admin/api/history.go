package api

import (
	"encoding/json"
	"time"
)

// History answers GET /api/v1/history: the changes of the last minutes, newest first. It has no latest values and no secrets. If the setting
// history is off, all routes below /api/v1/history answer 409. All parameters that are given must match:
//
//	object  an id
//	class   a name; includes subclasses
//	field   a name
//	zone    PARENT/ZONE, or PARENT for all of its zones; a move counts for both of its zones
//	cause   see Change.Cause
//	by      the id of a session or AI, or the name or id of an account
//	since   RFC 3339, or a duration before now, such as 90s
//	until   likewise
//	before  the id of a change: only older ones, for the next page
//	limit   default 100, at most 1000
type History struct {
	Oldest  time.Time `json:"oldest"` // older changes are not kept
	Now     time.Time `json:"now"`
	Changes []Change  `json:"changes"`
	More    bool      `json:"more"` // there are older ones that match
	Silent  []Silent  `json:"silent,omitempty"`
}

// Change is one change of one object.
type Change struct {
	ID       string    `json:"id"`
	Time     time.Time `json:"time"`
	Kind     string    `json:"kind"` // set, move, owner, create, activate, delete or unload
	Object   string    `json:"object"`
	Class    string    `json:"class"`
	Name     string    `json:"name,omitempty"`
	Location string    `json:"location,omitempty"` // PARENT/ZONE where it happened; for a move, the old one
	Field    string    `json:"field,omitempty"`    // of a set
	// Old and New are values for a set, locations for a move, and channels for an owner. They are absent if there was none, or if Hidden.
	Old    json.RawMessage `json:"old,omitempty"`
	New    json.RawMessage `json:"new,omitempty"`
	Hidden Hidden          `json:"hidden,omitempty"`
	Cause  string          `json:"cause"` // the same for all changes of one request or handler
	By     Author          `json:"by"`
}

// Author says who made a change, as far as a state server can know.
type Author struct {
	Kind string `json:"kind"` // ai, session, operator or server
	ID   string `json:"id"`   // of the AI or session; the name of the operator
	// Handler is "Class.Call" if the AI answered a call or reviewed a set, and "tick" for a game loop. Other handlers are not known.
	Handler string `json:"handler,omitempty"`
	Caller  string `json:"caller,omitempty"`  // the channel of the session or process that made the call
	Account string `json:"account,omitempty"` // of that session, or of the one that has made the change itself
	Name    string `json:"name,omitempty"`    // of the account
	Text    string `json:"text"`              // all of this in a few words
}

// PastObject answers GET /api/v1/history/objects/{id}: an object as it was at the parameter at (RFC 3339, or a duration before now; default
// now), and who last set each field before then. It is 404 if the object was not in memory then.
type PastObject struct {
	Time     time.Time   `json:"time"`
	Oldest   time.Time   `json:"oldest"`
	ID       string      `json:"id"`
	Class    string      `json:"class"`
	Name     string      `json:"name,omitempty"`
	Location string      `json:"location,omitempty"`
	Owner    string      `json:"owner,omitempty"` // a channel
	Fields   []PastField `json:"fields"`          // all that are in memory, except latest and secret ones
	Silent   []Silent    `json:"silent,omitempty"`
}

// PastField is a field of a PastObject.
type PastField struct {
	Field  string          `json:"field"`
	Value  json.RawMessage `json:"value,omitempty"` // absent if it had none, or if Hidden
	Hidden Hidden          `json:"hidden,omitempty"`
	Set    *Change         `json:"set,omitempty"` // the change that gave it this value; absent if that is older than the history
}

// UndoPreview answers GET /api/v1/history/changes/{id}: what putting back the old value of a set would do.
type UndoPreview struct {
	Change  Change          `json:"change"`
	Current json.RawMessage `json:"current,omitempty"` // the field's value now, which the undo overwrites
	Later   []Change        `json:"later"`             // changes of the same field since, newest first, at most 100
	Others  []Change        `json:"others"`            // what else the same handler changed, which stays as it is
	Seen    string          `json:"seen"`              // stands for Current: see Undo
	Refusal string          `json:"refusal,omitempty"` // why it cannot be undone
	Silent  []Silent        `json:"silent,omitempty"`
}

// Undo is the body of POST /api/v1/history/changes/{id}/undo, which sets the field to its old value, and is audited. It is refused with 409 if
// the field has changed since the preview. The answer is an Undone.
type Undo struct {
	Seen string `json:"seen"` // from the preview
}

// Undone says what an undo has done.
type Undone struct {
	Object string          `json:"object"`
	Field  string          `json:"field"`
	Old    json.RawMessage `json:"old,omitempty"`
	New    json.RawMessage `json:"new,omitempty"`
}
