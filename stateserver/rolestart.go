package stateserver

import (
	"slices"
	"time"

	"github.com/otpd/otpd/wire"
)

// keepTime is the least grace that a KeepRole leaves. It outlasts a failover of this State.
const keepTime = int64(time.Minute)

// beginAI sends the kept messages to a process that has its objects already, and whose game has started.
func (s *State) beginAI(m *wire.Message, b *wire.BeginAI, out *wire.Outbox) {
	if b.Turn >= s.turns[b.AI] && !s.isGone(b.AI) {
		s.endRest(b.AI, out)
	}
	s.stateDone(m, b.Context, s.cfg.Partitions, out)
}

// keep puts off the deletion of a role's objects. A pool in which a process works has given them to that one.
func (rs *roles) keep(b *wire.KeepRole) {
	pool, now := rs.poolOf(b.Role), rs.state.now
	if slices.ContainsFunc(pool, rs.works) {
		return
	}

	for _, x := range rs.ends.All() {
		if slices.Contains(pool, x) && rs.ends.At(x) < now+keepTime {
			rs.ends.Remove(x)
			rs.ends.Add(now+2*keepTime, x) // so that few repetitions change the log
			rs.state.note(x.ai.ID)
		}
	}
}
