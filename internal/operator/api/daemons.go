package api

import (
	"math"
	"time"

	"github.com/otpd/otpd/do"
)

// DrainRequest asks a daemon to stop once its players have left. What is missing is as in its settings.
type DrainRequest struct {
	For string  `json:"for,omitempty"`
	To  *string `json:"to,omitempty"`
}

// Draining says how far a daemon is with stopping.
type Draining struct {
	Daemon   string    `json:"daemon"`
	Draining bool      `json:"draining"`
	Players  int       `json:"players"` // for whom it waits
	Until    time.Time `json:"until,omitzero"`
}

// ReplChange is a change that otpd repl --ai is about to make over the bus.
type ReplChange struct {
	Verb     string `json:"verb"` // set, call or move
	Object   do.ID  `json:"object"`
	Fields   string `json:"fields,omitempty"` // an encoded fields.Map, in hexadecimal
	Location string `json:"location,omitempty"`
}

// ReplTicket names the entry of a ReplChange in the audit log, until that has its outcome.
type ReplTicket struct {
	Ticket string `json:"ticket"`
}

// ReplOutcome is the outcome of a ReplChange.
type ReplOutcome struct {
	Outcome Outcome `json:"outcome"`
}

// ReplName stands for the operator of otpd repl --ai in the history and the ledger.
const ReplName = "(repl)"

// ReplID returns an id for the channel of otpd repl --ai. It has the partition of operators, and no time.
func ReplID(random uint64) do.ID { return do.NewID(math.MaxUint16, 0, random) }

// IsRepl reports whether an id is a result of ReplID.
func IsRepl(id do.ID) bool {
	model := ReplID(0)
	return [8]byte(id[:]) == [8]byte(model[:])
}
