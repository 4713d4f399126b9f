package registry

import (
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/messagedirector/stalls"
)

// The types of this file travel as JSON. They belong to the level.

// The states of a Record.
const (
	Alive = "alive" // renewed by the node itself
	Left  = "left"  // it said goodbye after routing its post-removes
	Dead  = "dead"  // declared dead by By, which runs its will and then sets Done
)

// Record is what the registry knows of a node.
type Record struct {
	Node  do.ID  `json:"node"`
	Name  string `json:"name"`
	Epoch uint64 `json:"epoch"`
	State string `json:"state"`
	Beat  uint64 `json:"beat"` // counts renewals
	By    do.ID  `json:"by"`   // of a dead node: the node that runs its will
	Done  bool   `json:"done"` // of a dead node: its will has been run

	Replaceable bool   `json:"replaceable,omitempty"` // it is dead as soon as its connection closes
	Daemon      bool   `json:"daemon,omitempty"`      // it serves a bus, by which other nodes may be connected
	Bus         string `json:"bus,omitempty"`         // host:port of that
	Hosts       bool   `json:"hosts,omitempty"`       // it has a shard
	Role        string `json:"role,omitempty"`        // of its AI, for operators

	// SharesTime is true for each process that has levels. 0.7.0 lifts the deadlines of a peer without it.
	SharesTime bool `json:"shares_time,omitempty"`

	Program Program `json:"program,omitzero"` // of its AI, for operators
	Vitals  Vitals  `json:"vitals,omitzero"`  // as of its last renewal

	Revision uint64 `json:"revision"` // for the next compare-and-set; 0: there is no record
}

// Program says which release of a game a node runs: see wire.Program.
type Program struct {
	Of     string `json:"of,omitempty"`
	Build  string `json:"build,omitempty"`
	Schema string `json:"schema,omitempty"`
	Rank   string `json:"rank,omitempty"`
}

// Vitals say how a node is that renews its lease, and may hold up players all the same. They are zero for a healthy one.
type Vitals struct {
	Pauses  stalls.Sum    `json:"pauses,omitzero"`   // of the whole process
	Blocked time.Duration `json:"blocked,omitempty"` // for how long the loop of its AI has been stuck

	ClockAhead time.Duration `json:"clock_ahead,omitempty"` // of its wall clock, compared with the world's time
	ClockJumps uint64        `json:"clock_jumps,omitempty"` // of its wall clock, since the process started
}

// Request is what a node asks the registrar.
type Request struct {
	Op     Op      `json:"op"`
	Term   uint64  `json:"term"` // the highest that the node has heard of
	Record *Record `json:"record,omitempty"`

	// Certain says that the sender declares a node dead for another reason than its lease: its connection is closed, say.
	Certain bool `json:"certain,omitempty"`
}

// Op is the operation of a Request.
type Op string

// The operations.
const (
	OpEpoch  Op = "epoch"  // give a new epoch
	OpSwap   Op = "swap"   // write the record if the present one has its revision
	OpRemove Op = "remove" // the same for its removal
	OpList   Op = "list"   // all records, or that of one node
)

// Position is a place in the history of the registry.
type Position struct {
	Registrar do.ID  `json:"registrar"`
	Term      uint64 `json:"term"`
	Revision  uint64 `json:"revision"` // of the last change
}

// Answer is the registrar's answer.
type Answer struct {
	Position
	Epoch   uint64   `json:"epoch,omitempty"`
	Lost    bool     `json:"lost,omitempty"` // the record has another revision, or the node may not be declared dead now
	Records []Record `json:"records,omitempty"`
}

// Change is published to all nodes after each change. Its revision is one more than that of the change before.
type Change struct {
	Position
	Record  Record `json:"record"`
	Removed bool   `json:"removed,omitempty"`
}

// Vote is published to all daemons by one that hears neither the registrar nor the arbiter, or only a registrar that is dead.
type Vote struct {
	Node    do.ID `json:"node"`
	Against do.ID `json:"against"` // that registrar
}

// A term begins with the number of an election by the arbiter. Its last bits count the registrars since, and are odd for a deputy.
const deputyBits = 12

func electionOf(term uint64) uint64 { return term >> deputyBits }

func isDeputy(term uint64) bool { return term&1 == 1 }

// afterDeputy returns the next term that is not a deputy's.
func afterDeputy(term uint64) uint64 { return (term | 1) + 1 }
