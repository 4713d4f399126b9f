package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Reach is what a handler has read or changed by calls and requests. Those objects need not be in this process.
type Reach struct {
	Objects   []do.ID
	AnyPlaces bool // it has deleted children, which may have been in any State
}

// TrackReach returns a Reach that grows with what the handler does from now on.
func (a *Handler) TrackReach() *Reach {
	a.reach = new(Reach)
	return a.reach
}

// noteCall adds the receiver of a call to the reach of the running handler.
func (s *State) noteCall(o *Object) {
	if a := s.running(); a != nil && a.reach != nil && !o.UberDOG {
		a.reach.Objects = append(a.reach.Objects, o.ID)
	}
}

// NoteRequest adds a request to the handler's reach, and to what its answer waits for.
func (a *Handler) NoteRequest(request wire.Body) {
	switch request.(type) {
	case *wire.GetAll, *wire.Activate:
		if a.reach != nil {
			a.reach.Objects = append(a.reach.Objects, request.Facts().DO)
		}
	case *wire.DeleteChildren, *wire.DeleteZones:
		if a.reach != nil {
			a.reach.AnyPlaces = true
		}
		if a.confirms() && a.s.ClusterSchema.Traits().Persistent {
			a.footprint().AnyPlaces = true
		}
	}
}

// All returns a partition for each State that has answered AskShard.
func (s *Shards) All() (shards []do.Partition) {
	for _, p := range s.partitions {
		if p.known && !slices.Contains(shards, p.shard) {
			shards = append(shards, p.shard)
		}
	}
	return shards
}
