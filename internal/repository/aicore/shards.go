package aicore

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Shards is what an AI knows about which partitions share a State. Until a State has answered, each of its partitions
// counts as a shard of its own.
type Shards struct {
	Ask        func()          // sends AskShard
	partitions []partitionInfo // by number
	level      wire.Level      // the world's level, by the last State that has answered. All daemons read what any says
	answered   bool            // some State has
	doubted    bool            // see Doubt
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

// Known reports whether the State of an object has answered AskShard.
func (s *Shards) Known(id do.ID) bool { return s.at(id.Partition()).known }

// Answered reports whether any State has answered AskShard.
func (s *Shards) Answered() bool { return s.answered }

// SurelySince reports whether the world has reached a level, so that the AI may send the forms that came with it. It
// reports false from a loss of the link until the next answer.
func (s *Shards) SurelySince(level wire.Level) bool {
	return s.answered && !s.doubted && s.level >= level
}

// Doubt notes that the link has gone. The next daemon may have a lower level, which only its answer tells.
func (s *Shards) Doubt() { s.doubted = true }

// Of returns a partition that stands for the shard of an object.
func (s *Shards) Of(id do.ID) do.Partition {
	if p := s.at(id.Partition()); p.known {
		return p.shard
	}
	return id.Partition()
}

// learn takes the answer of a State.
func (s *Shards) learn(b *wire.Shard) {
	s.answered, s.level = true, wire.Level(b.Protocol)
	s.doubted = false
	for _, p := range b.Partitions {
		*s.at(p) = partitionInfo{shard: b.Partitions[0], known: true}
	}
}

// Heard notes a message from the State of an object, and reports whether that State has to be asked. It may have
// started after the last question.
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
