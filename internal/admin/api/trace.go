package api

import (
	"encoding/json"
	"time"
)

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
