package api

import (
	"encoding/json"
	"time"

	"github.com/otpd/otpd/do"
)

// Operator is a person or program that uses the API. It answers GET /me, POST /operators and PATCH /operators/{name}.
type Operator struct {
	Name    string    `json:"name"` // "(key)" with the data directory's key, "(link)" with the printed link's token
	Role    Role      `json:"role"`
	Created time.Time `json:"created,omitzero"`
}

// Operators answers GET /operators.
type Operators struct {
	Operators []Operator `json:"operators"`
}

// OperatorChange is the body of POST /operators, which needs all members, and of PATCH /operators/{name}, which keeps what is empty.
type OperatorChange struct {
	Name     string `json:"name,omitempty"`
	Role     Role   `json:"role,omitempty"`
	Password string `json:"password,omitempty"`
}

// Login is the body of POST /login.
type Login struct {
	Name     string `json:"name"`
	Password string `json:"password"`
}

// LoggedIn answers POST /login. Send the token as "Authorization: Bearer TOKEN" to any daemon. POST /logout ends it.
type LoggedIn struct {
	Token    string    `json:"token"`
	Expires  time.Time `json:"expires"`
	Operator Operator  `json:"operator"`
}

// AuditEntry is one change by an operator.
type AuditEntry struct {
	ID       do.ID           `json:"id"`
	Time     time.Time       `json:"time"`
	Operator string          `json:"operator"`
	Address  string          `json:"address"`       // where the request came from
	Action   string          `json:"action"`        // the words of the command: "object set", "account ban"
	Target   string          `json:"target"`        // an object's id, or an account's or operator's name
	Old      json.RawMessage `json:"old,omitempty"` // without secrets
	New      json.RawMessage `json:"new,omitempty"`
	Outcome  Outcome         `json:"outcome"`
	Error    string          `json:"error,omitempty"`
}

// Outcome says how a change ended.
type Outcome string

// The outcomes.
const (
	OutcomeDone    Outcome = "done"
	OutcomeRefused Outcome = "refused" // nothing was changed
	OutcomeUnknown Outcome = "unknown" // it is running, has failed halfway or got no answer, or the daemon died
)

// AuditLog answers GET /audit?operator=&action=&target=&after=&limit=, the newest entry first.
type AuditLog struct {
	Entries []AuditEntry `json:"entries"`
	Next    string       `json:"next,omitempty"` // the value of after for the next page
}
