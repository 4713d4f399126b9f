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
	Cut      bool     // this daemon has heard nothing of the registry for a lease, and may have been declared dead
	Behind   []int    // the shards of this daemon whose standby lags by more than MaxLag
}

// Daemon is a daemon in a View.
type Daemon struct {
	ID       do.ID
	Shards   []int // that it owns
	Standbys []int // of which it is the standby, or is becoming it
	Database bool  // it has the database role
	Takes    Offer
	// Connected says that its connection with this daemon is open. A silent one closes after 3 s at most.
	Connected bool
	// Doubts says that the database has not answered it for DoubtTime.
	Doubts bool
	// Distance is the [Distance] of its round trip to the database.
	Distance int
}

// Vacant returns the shards that have neither an owner nor a standby.
func (v View) Vacant(shards int) (vacant []int) {
	for n := range shards {
		if v.first(func(d Daemon) bool { return slices.Contains(d.Shards, n) || slices.Contains(d.Standbys, n) }) == nil {
			vacant = append(vacant, n)
		}
	}
	return vacant
}

// settled reports whether each shard has one owner. During a promotion it may have none, or two.
func (v View) settled(shards int) bool {
	owners := make([]int, shards)
	for _, d := range v.Daemons {
		for _, n := range d.Shards {
			owners[n]++
		}
	}
	return !slices.ContainsFunc(owners, func(n int) bool { return n != 1 })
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

// Input is a Message, a Done, a Broken, a *Move or End.
type Input any

// Output is a Message, a Work, a Cancel, an Offer, a Moved, a Trouble, a Reach, Abdicate or Exit. Outputs must be carried out in their order.
type Output any

type (
	// Message is an order from or to another daemon.
	Message struct {
		Peer  do.ID
		Order *wire.Order
	}
	// Cancel asks the open Protect or Yield of a shard to end. It still gets its Done.
	Cancel struct{ Shard int }
	// Broken says that the standby which a Follow with this Row has made has failed.
	Broken struct {
		Shard int
		Row   Row
		Err   error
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
	// Reach reports a change of the daemons that have lost the database. One that has only begun to doubt is in neither list.
	Reach struct{ Lost, Reached []do.ID }
	// Abdicate asks the registry to end this daemon's term as the leader.
	Abdicate struct{ Term uint64 }
	// End begins the orderly end of the daemon.
	End struct{}
	// Exit is the last output. Without an error it follows End, and no shard is lost.
	Exit struct{ Err error }
)

// Row is the row of a shard in the database.
type Row struct {
	Epoch   uint32 // raised by each Claim and TakeOver
	Version uint32 // raised within an epoch for each new standby or owner
	Owner   do.ID  // the daemon that has entered itself last
}

// Work is an operation that takes time. Each one gets exactly one Done. A shard has one at a time, besides Read and one of Own, DropStandby and TakeOver.
type Work struct {
	Op    Op
	Shard int
	Row   Row
	Term  uint64 // of the leader that has ordered it. It must fail if there is a later one
	Peer  do.ID
}

// Done is a Work with its results.
type Done struct {
	Work
	Epoch   uint32 // of TakeOver: the new one
	Deposed bool   // of an operation on the row: another daemon has the shard
	Err     error
}

// Op is the operation of a Work.
type Op uint8

// The operations.
const (
	Read          Op = iota + 1 // read the shard's Row
	Claim                       // if the row is still Row, raise the epoch and start a State, with what was saved. Returns the new Row
	Own                         // enter this daemon and its standby Peer in the row, unless another one has Row or a later one
	DropStandby                 // Own for an owner whose standby is gone, and may ask for the same Row
	TakeOver                    // the same for a standby whose owner is gone. It raises the epoch
	Save                        // let the State write its rows and stop, and save its snapshot under Row. It may be repeated
	StartDatabase               // start the database role
	StopDatabase                // stop it

	Protect   // fill the standby at Peer. It ends when that is complete, and the State's outputs wait for it
	Unprotect // forget the standby, and let the State go on alone, also after Yield
	Yield     // stop the State once the standby has all of it. After an error it goes on
	Release   // forget the stopped State

	Follow  // make an empty standby for the owner Peer, and wait until all nodes know of it
	Promote // start the standby as the State, with the epoch of Row. After an error it has served nobody
	Drop    // forget the standby
)
