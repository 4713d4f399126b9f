package registry

import (
	"errors"
	"time"

	"github.com/otpd/otpd/do"
)

// The reasons of an End.
var (
	ErrDead = errors.New("no longer a member of the cluster: it was cut off or stalled, or the daemon restarted")
	ErrCut  = errors.New("cut off from the bus")
)

// View is what a node's director knows at a tick.
type View struct {
	Links  map[do.ID]Link
	Hosts  bool   // this node has a shard
	Synced bool   // some other node has sent all of its subscriptions
	Vitals Vitals // of this node
}

// Link is what the director knows of another node.
type Link struct {
	Peer      bool // messages are routed to it
	Connected bool // directly, or by way of another daemon. Only daemons know that
	Closed    bool // of a daemon that is not connected: its machine refuses connections to its port, so the process has ended
	Stalled   bool // packets wait for it, and it has acknowledged none since the last tick
	Will      bool // its whole will is known here
	Left      bool // it has said goodbye
	Dropped   bool // it was removed without a goodbye, so messages to it are lost

	OnlyCopy    bool // it is a daemon that owns a shard which no other daemon can take over
	Unreachable bool // of a daemon that is not connected: the last attempt to connect to its port has failed
}

// Input is a Change, a Vote, a Result, a Verdict or Reconnected.
type Input any

// Result ends a Request of this node. Each one gets exactly one.
type Result struct {
	Request Request
	Answer  Answer
	Err     error // no answer came in time
}

// Verdict is the arbiter's answer to a Claim or a Hold. Each one gets exactly one.
type Verdict struct {
	Election uint64 // that this daemon has won; 0: another one leads
	Err      error  // the arbiter is away
}

// Reconnected says that the connection to the registrar is back.
type Reconnected struct{}

// Output is a Request, a Change or a Vote to send, or one of the types below. Outputs must be carried out in their order.
type Output any

type (
	// Claim asks the arbiter for the registry. It is refused if another daemon has held that within Patience, unless most have asked since.
	Claim struct {
		Patience time.Duration
		New      bool // this daemon knows no other node yet, so it is refused if another daemon is alive
	}
	// Hold tells the arbiter that the winner of an election lives.
	Hold struct {
		Election uint64
		Bars     []do.ID // if it succeeds, the claims of these daemons neither win nor count, for longer than Patience or until the next election
	}
	// Seen reports the present record of another node.
	Seen struct{ Record }
	// Listed says that all nodes that were in the registry at the start have been Seen.
	Listed struct{}
	// RunWill says that this node has declared another one dead, and has to run its will now.
	RunWill struct{ Record }
	// Reprieved says that the leader has begun to wait for a silent daemon, instead of declaring it dead.
	Reprieved struct{ Record }
	// Forget says that nothing more will be heard of a node.
	Forget struct{ Node do.ID }
	// Renewed reports the result of a renewal of this node's lease.
	Renewed struct{ Err error }
	// End ends this node. Err wraps ErrDead or ErrCut.
	End struct{ Err error }
)
