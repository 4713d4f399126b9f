package repository

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Shards is what an AI knows about which partitions share a State. A State of the first bus protocol tells nothing, and each of its
// partitions counts as a shard of its own.
type Shards struct {
	Ask        func()          // sends AskShard
	partitions []partitionInfo // by number
	protocol   uint64          // of the last State that has answered. Daemons of different protocols form no cluster
	answered   bool            // some State has. Daemons of the first protocol form no cluster with later ones
}

type partitionInfo struct {
	shard do.Partition // the first partition of its State, if known
	known bool
	asked bool // since its State was last heard of
}

func (s *Shards) at(p do.Partition) *partitionInfo {
	if missing := int(p) + 1 - len(s.partitions); missing > 0 {
		s.partitions = append(s.partitions, make([]partitionInfo, missing)...)
	}
	return &s.partitions[p]
}

// Known reports whether the State of an object has answered AskShard, and so understands version 2 of the bus protocol.
func (s *Shards) Known(id do.ID) bool { return s.at(id.Partition()).known }

// Answered reports whether any State has answered AskShard, so that all of them understand version 2 of the bus protocol.
func (s *Shards) Answered() bool { return s.answered }

// Before reports whether the States have answered AskShard with a bus protocol that is older than the given one.
func (s *Shards) Before(protocol uint64) bool { return s.answered && s.protocol < protocol }

// awaited reports whether the State of an object is yet to answer AskShard. Until then a write cannot name those that it depends on.
func (s *Shards) awaited(id do.ID) bool { return s.answered && !s.Known(id) }

// Of returns a partition that stands for the shard of an object.
func (s *Shards) Of(id do.ID) do.Partition {
	if p := s.at(id.Partition()); p.known {
		return p.shard
	}
	return id.Partition()
}

// learn takes the answer of a State.
func (s *Shards) learn(b *wire.Shard) {
	s.answered, s.protocol = true, b.Protocol
	for _, p := range b.Partitions {
		*s.at(p) = partitionInfo{shard: b.Partitions[0], known: true}
	}
}

// Heard notes a message from the State of an object, and reports whether that State has to be asked. It may have started after the last
// question.
func (s *Shards) Heard(id do.ID) (ask bool) {
	p := s.at(id.Partition())
	ask, p.asked = !p.known && !p.asked, true
	return ask
}

// Forget forgets the partitions that have another host, which may belong to a world with other shards.
func (s *Shards) Forget(b *wire.LinkLost) {
	for p := range s.partitions {
		if b.Holds(do.NewID(do.Partition(p), 0, 0)) {
			s.partitions[p] = partitionInfo{}
		}
	}
}
