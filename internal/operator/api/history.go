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

	// Only in the ledger.
	Key    *string `json:"key,omitempty"`    // in a map; Old and New are then the values of this entry
	Merged bool    `json:"merged,omitempty"` // it stands for several changes, of which the last was at Time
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

// Sums answers GET /api/v1/sums: the sums that the setting sums declares, over the last day. The parameter since (RFC 3339, or a duration
// before now) leaves out older points. The counts before and after the last 20 jumps are there for as long as the
// ledger is kept.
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
//	wait          how long to add up the ledger before answering with Next; at most 10s. Without it there is no Next
//	after         Next of the previous answer. It works once, and at the same daemon
type Gains struct {
	Since   time.Time `json:"since"` // later than asked for if the history begins later
	Until   time.Time `json:"until"`
	Net     float64   `json:"net"`     // of all objects. What else has moved the sum has bypassed the history, as new rows do
	Objects []Gain    `json:"objects"` // by the size of Net, largest first
	Silent  []Silent  `json:"silent,omitempty"`

	// Source is "ledger" if a field of the sum is marked; without since, the period is then one day. It is "alarm" if
	// the history no longer has the last jump of the period, and this is what was stored with that jump.
	Source  string   `json:"source,omitempty"`
	Missing []string `json:"missing,omitempty"` // beside the ledger: the terms whose changes are not all known

	// Next says that there is no result yet. Read is about how many entries of the ledger have been read so far.
	Next string `json:"next,omitempty"`
	Read int    `json:"read,omitempty"`
}

// Gain is what the changes of one object have added to a sum.
type Gain struct {
	Net     float64 `json:"net"` // negative for a loss
	Changes int     `json:"changes"`
	Largest Change  `json:"largest"` // it also names the object
}

// Trace answers GET /api/v1/trace: the messages that state servers have received and sent since the last poll. A request without a cursor
// starts a trace and returns no messages. Repeat it with the same parameters and the cursor of the last answer. A trace ends 10 s after its last
// poll; a later poll starts it again. All parameters that are given must match:
//
//	object   an id
//	class    a name; includes subclasses
//	field    a name
//	zone     PARENT/ZONE, or PARENT for all of its zones
//	session  its id, or the name or id of its account: what the session sends, what that causes, and what is addressed to it
type Trace struct {
	Cursor   string         `json:"cursor"`
	Messages []TraceMessage `json:"messages"` // oldest first; at most 1000 from each daemon
	Dropped  uint64         `json:"dropped"`  // matching messages since the last poll for which there was no room
	Gap      bool           `json:"gap"`      // the trace had ended, or a daemon is new: messages may be missing, and were not counted
	Silent   []Silent       `json:"silent,omitempty"`
}

// TraceMessage is a message that a state server has received or sent.
type TraceMessage struct {
	Time   time.Time `json:"time"`
	Daemon string    `json:"daemon"`
	// Cause is the same for a request and all that follows from it: a call, the bundle of its handler, the updates and the reply.
	// Changes in the history have it, too.
	Cause   string      `json:"cause"`
	Sent    bool        `json:"sent"` // false: the state server has received it
	Type    string      `json:"type"` // as in the protocol: SetFields, Call, Bundle, Update...
	From    string      `json:"from"` // channels
	To      []string    `json:"to"`
	Parts   []TracePart `json:"parts"`             // one for most messages, one for each step of a bundle
	Omitted int         `json:"omitted,omitempty"` // parts beyond the first 100
	Error   string      `json:"error,omitempty"`   // of a refusal
}

// TracePart is what a message says about one object.
type TracePart struct {
	Step     string       `json:"step,omitempty"` // in a bundle: set, unset, move, create, delete or reply
	Object   string       `json:"object"`
	Class    string       `json:"class,omitempty"`
	Name     string       `json:"name,omitempty"`
	Location string       `json:"location,omitempty"` // PARENT/ZONE to which it moves, or in which it appears
	Values   []TraceValue `json:"values"`
}

// TraceValue is the value of a field, the argument of an event or call, or the result of a call.
type TraceValue struct {
	Field  string          `json:"field"`
	Value  json.RawMessage `json:"value,omitempty"` // absent if it is hidden or was not kept
	Hidden Hidden          `json:"hidden,omitempty"`
	Bytes  int             `json:"bytes"` // its encoded size, 0 if it is hidden; values above 4096 bytes are not kept
}
