package api

import (
	"encoding/json"
	"slices"

	"github.com/otpd/otpd/do"
)

// ObjectRef names an object for people. It also answers POST /objects/{id}/unload.
type ObjectRef struct {
	ID    do.ID  `json:"id"`
	Class string `json:"class"`
	Name  string `json:"name,omitempty"` // its field Name, if it has one that the operator may see
}

// Object answers GET /objects/{id}. In a path, the well-known id #7 may be written as 7.
type Object struct {
	ObjectRef
	Live     bool       `json:"live"`              // it is in memory; if not, it has only its row
	Saved    Saved      `json:"saved"`             // whether the database has its db fields
	Version  string     `json:"version,omitempty"` // in memory; it changes with every set and move
	Row      uint64     `json:"row,omitempty"`     // the version of its row, if that was read
	Parent   *ObjectRef `json:"parent,omitempty"`  // unless it is live: where a persistent object is stored
	Zone     do.Zone    `json:"zone"`
	Children int        `json:"children"`
	Owner    string     `json:"owner,omitempty"` // a channel, such as "session ID"
	AI       string     `json:"ai,omitempty"`    // a channel
	// Partition is a part of the id. Shard is the number of its state server, and Daemon the name of the daemon that has that.
	Partition do.Partition `json:"partition"`
	Shard     int          `json:"shard"`
	Daemon    string       `json:"daemon"`
	Fields    []Field      `json:"fields"` // all state fields of the class, in its order
	// Warning says what is missing, such as the fields that only an unreachable database has.
	Warning string `json:"warning,omitempty"`
	// Player is the account that it belongs to, or whose session owns it. It is looked up with ?player=true.
	Player *AccountRef `json:"player,omitempty"`
	// Seen stands for the values of the fields that operator= lets the operator read, if they have an action for it.
	Seen string `json:"seen,omitempty"`
}

// Saved says whether the database has an object's db fields.
type Saved string

// The values of Saved.
const (
	SavedNever   Saved = "never"   // it has no row
	SavedPending Saved = "pending" // changes wait to be written
	SavedYes     Saved = "yes"
)

// Field is a field of an object. It has neither value nor hidden if it is not set.
type Field struct {
	Name string `json:"name"`
	Value
}

// SetRequest is the body of PATCH /objects/{id}, which sets all of the fields or none, and is answered by Changed.
type SetRequest struct {
	Fields map[string]json.RawMessage `json:"fields"` // by name; null removes a value, or resets it to its default
	// Expect has the values that some of these fields must still have, null for none. If one differs, the status is 409.
	Expect map[string]json.RawMessage `json:"expect,omitempty"`
}

// Changed has the fields of a set before and after it.
type Changed struct {
	Object ObjectRef        `json:"object"`
	Old    map[string]Value `json:"old"`
	New    map[string]Value `json:"new"`
}

// CallRequest is the body of POST /objects/{id}/calls, which makes a call, or sends an event or a message.
// The id may be that of an UberDOG, or its class.
type CallRequest struct {
	Field string          `json:"field"`
	Args  json.RawMessage `json:"args,omitempty"` // missing: the zero value
	// Seen is from an Object or a Listed. If the object has changed since, nothing is done, and the status is 409.
	Seen string `json:"seen,omitempty"`
}

// Called answers a CallRequest. An event and a message have no result.
type Called struct {
	Result Value `json:"result"`
	// Waiting says that a message is stored, but that the game has not taken it yet.
	Waiting bool `json:"waiting,omitempty"`
}

// Found answers GET /objects. The parameters narrow the search:
//
//	q=TEXT              an id, the name of a class, or a part of an object's name. Rows need class, unless
//	                    they are characters or their Name has an index
//	class=NAME          of this class or one that inherits from it
//	field=NAME&value=V  with this value, as JSON or plain text; needs class
//	zone=PARENT[/ZONE]  in this zone, or below this parent; in the database only persistent objects. It wakes no zone
//	in=memory|database  only there; by default in both, memory first
//	values=true         with the fields that have operator=, and with Seen; a page then has 100 objects at most
//	after=NEXT&limit=N  paging; 100 objects by default and MaxFound at most
//
// One request reads a bounded number of rows. So a page may be short or empty although Next is set.
type Found struct {
	Objects []Listed `json:"objects"`
	Next    string   `json:"next,omitempty"`
	Skipped []string `json:"skipped,omitempty"` // classes whose rows were not searched, because their Name has no index
	Silent  []Silent `json:"silent,omitempty"`
}

// MaxFound is the largest page of Found. Each page takes a pass through all objects in memory, so a long list needs
// large pages.
const MaxFound = 20_000

// Listed is an object in a list. GET /tree?parent=ID&after=NEXT&limit=N answers with a Found of an object's children, or without
// parent, of the objects that have none.
type Listed struct {
	ObjectRef
	Live     bool    `json:"live"`            // it was found in memory
	Parent   do.ID   `json:"parent,omitzero"` // unless it is live: where a persistent object is stored
	Zone     do.Zone `json:"zone"`
	Children int     `json:"children"`

	// Only with values=true: the fields that operator= lets the operator read, and Seen as in Object.
	Fields []Field `json:"fields,omitempty"`
	Seen   string  `json:"seen,omitempty"`
}

// Schema answers GET /schema.
type Schema struct {
	Fingerprint string    `json:"fingerprint"` // hexadecimal
	Classes     []Class   `json:"classes"`
	UberDOGs    []UberDOG `json:"uberdogs"`
	Text        string    `json:"text"` // as a .dc file
}

// Class is a class of the schema.
type Class struct {
	Name    string       `json:"name"`
	Parents []string     `json:"parents"`
	Stored  bool         `json:"stored"`           // it has db fields, or is persistent
	Traits  string       `json:"traits,omitempty"` // the tag of its do.Object, such as persistent, with what it inherits
	Fields  []ClassField `json:"fields"`           // including inherited ones

	Actions []Action `json:"actions,omitempty"` // those that the operator who asks may use
}

// Action is a call or a durable message that has operator=.
type Action struct {
	Name    string `json:"name"`
	Message bool   `json:"message,omitempty"` // it needs a stored object, but none in memory
	Type    *Type  `json:"type"`              // of the argument, without a member Operator, which the daemon sets
}

// UberDOG is a global object that takes calls.
type UberDOG struct {
	ID        do.ID  `json:"id"`
	Class     string `json:"class"`
	Anonymous bool   `json:"anonymous"` // players reach it before login
}

// ClassField is a field of a class.
type ClassField struct {
	Name     string          `json:"name"`
	Kind     string          `json:"kind"` // state, event, call or molecular
	Keywords []string        `json:"keywords"`
	Hidden   Hidden          `json:"hidden,omitempty"` // from the operator who asks
	Type     *Type           `json:"type"`             // of the value or argument; a struct of the parts for a molecular field
	Reply    *Type           `json:"reply,omitempty"`  // of a call
	Default  json.RawMessage `json:"default,omitempty"`

	Settable bool `json:"settable,omitempty"` // the role of the operator who asks may set it
	Operator Role `json:"operator,omitempty"` // its operator=
}

// Type is a type with its constraints.
type Type struct {
	// Kind is bool, int8 to int64, uint8 to uint64, float32, float64, string, bytes, time, duration, id, array, slice, map or struct.
	Kind    string            `json:"kind"`
	Text    string            `json:"text"`          // for people
	Zero    json.RawMessage   `json:"zero"`          // the zero value, which shows the form of values
	Min     json.RawMessage   `json:"min,omitempty"` // a value of the type
	Max     json.RawMessage   `json:"max,omitempty"`
	MinLen  int               `json:"min_len,omitempty"` // in bytes or elements
	MaxLen  *int              `json:"max_len,omitempty"`
	Pattern string            `json:"pattern,omitempty"` // a Go regular expression for the whole string
	OneOf   []json.RawMessage `json:"one_of,omitempty"`
	Elem    *Type             `json:"elem,omitempty"`
	Key     *Type             `json:"key,omitempty"`
	Members []Member          `json:"members,omitempty"`
}

// Member is a part of a struct.
type Member struct {
	Name string `json:"name"`
	Type *Type  `json:"type"`
}

// ClientSchemas answers GET /schema/clients: which schemas the connected clients were built with.
type ClientSchemas struct {
	Schemas []ClientSchema `json:"schemas"`
	Silent  []Silent       `json:"silent,omitempty"`
}

// ClientSchema is a schema that some clients have.
type ClientSchema struct {
	Fingerprint string `json:"fingerprint"`
	Current     bool   `json:"current"` // it is the one that runs
	Sessions    int    `json:"sessions"`
}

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
	RoleSupport   Role = "support"   // reads private fields and the ledger, gives items back
	RoleDeveloper Role = "developer" // changes objects, manages operators
)

// The roles that stand outside of that order.
const (
	RoleOperator Role = "any operator" // of a route for all who have logged in; no operator has it
	RoleDesigner Role = "designer"     // pushes tables, which of the others only developers may
)

// Roles returns the roles that all releases know, the weakest first.
func Roles() []Role { return []Role{RoleViewer, RoleModerator, RoleDeveloper} }

// ranks has the roles that operators can have, the weakest first.
var ranks = slices.Insert(Roles(), 2, RoleSupport)

// Includes reports whether r may do all that least may.
func (r Role) Includes(least Role) bool {
	switch least {
	case RoleAnybody:
		return true
	case RoleOperator:
		return r == RoleDesigner || slices.Contains(ranks, r)
	case RoleDesigner:
		return r == RoleDesigner || r == RoleDeveloper
	default:
		need := slices.Index(ranks, least)
		return need >= 0 && slices.Index(ranks, r) >= need
	}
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
	Private Hidden = "private" // players who see the object do not get it, and the operator is below support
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
