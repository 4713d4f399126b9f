package placement

import (
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// View is what a daemon's director knows of the cluster.
type View struct {
	Daemons  []Daemon // the living ones, with this one
	Complete bool     // all of them have told what they have
	Term     uint64   // in which this daemon leads; 0: it does not
}

// Daemon is a daemon in a View.
type Daemon struct {
	ID       do.ID
	Shards   []int // including those that it has given up and that have not arrived yet
	Database bool  // it has the database role
	Takes    Offer
}

// Vacant returns the shards that no daemon has.
func (v View) Vacant(shards int) (vacant []int) {
	for n := range shards {
		if v.hostOf(n) == nil {
			vacant = append(vacant, n)
		}
	}
	return vacant
}

func (v View) first(is func(Daemon) bool) *Daemon {
	if i := slices.IndexFunc(v.Daemons, is); i >= 0 {
		return &v.Daemons[i]
	}
	return nil
}

func (v View) find(id do.ID) *Daemon { return v.first(func(d Daemon) bool { return d.ID == id }) }

func (v View) hostOf(shard int) *Daemon {
	return v.first(func(d Daemon) bool { return slices.Contains(d.Shards, shard) })
}

// takers returns the daemons that take shards, the one with the fewest first.
func (v View) takers() []Daemon {
	takers := slices.DeleteFunc(slices.Clone(v.Daemons), func(d Daemon) bool { return !d.Takes.Shards })
	slices.SortStableFunc(takers, func(a, b Daemon) int { return len(a.Shards) - len(b.Shards) })
	return takers
}

// Input is a Message, a Done, a *Move or End.
type Input any

// Output is a Message, a Work, an Offer, a Moved, a Trouble or Exit. Outputs must be carried out in their order.
type Output any

type (
	// Message is a *wire.Order or a *wire.Replica, from or to another daemon.
	Message struct {
		Peer do.ID
		Body wire.Body
	}
	// Offer is what a daemon takes. The others learn it by their View.
	Offer struct{ Shards, Database bool }
	// Move asks the leader to move a shard. It stays there until a daemon joins or ends.
	Move struct {
		Shard int
		To    do.ID
		until time.Duration
	}
	// Moved ends a Move.
	Moved struct {
		*Move
		Err error
	}
	// Trouble reports something that has failed, and is tried again.
	Trouble struct {
		What string
		Err  error
	}
	// End begins the orderly end of the daemon.
	End struct{}
	// Exit is the last output. Without an error it follows End, and no shard is lost.
	Exit struct{ Err error }
)

// Row is the row of a shard in the database.
type Row struct {
	Epoch uint32
	Owner do.ID // the daemon that has entered itself last
}

// Work is an operation that takes time. Each one gets exactly one Done. But for Read and Own, a shard has one at a time.
type Work struct {
	Op     Op
	Shard  int
	Row    Row
	Term   uint64 // of the leader that has ordered it. It must fail if there is a later one
	Peer   do.ID
	Number uint32 // of a part
	Part   *wire.Replica
}

// Done is a Work with its results.
type Done struct {
	Work
	Enough  bool // of Copy: so little is left that the State can stop for it
	Deposed bool // of Own and Save: the shard has a higher epoch
	Err     error
}

// Op is the operation of a Work.
type Op uint8

// The operations.
const (
	Read          Op = iota + 1 // read the shard's Row
	Claim                       // if the row is still Row, raise the epoch and start a State, with what was saved. Returns the new Row
	Own                         // enter this daemon in the row, for the epoch of Row
	Save                        // let the State write its rows and stop, and save its snapshot. It may be repeated
	StartDatabase               // start the database role
	StopDatabase                // stop it

	Sync    // wait until everything that this daemon has sent has arrived
	Copy    // return Part Number of the State's snapshot, while it runs
	Depart  // have all nodes keep what is sent to the shard, and wait for what they sent before
	Stop    // let the State handle that and stop. Returns the last Part, with this Number
	Entrust // tell all nodes that the shard goes to Peer. It fails if that one is gone
	Resume  // let the State go on that has not departed
	Restart // start the stopped State again. It fails if another daemon may have served the shard
	Release // forget the stopped State

	Take // take in a Part, and with the last one start the State. After an error that has served nobody
	Drop // forget the parts that were taken in
)
