package clientagent

import (
	"fmt"

	"github.com/otpd/otpd/wire"
)

const (
	// sweepSome is the least number of sessions or requests that a sweep checks.
	sweepSome = 256
	// sweepRound is the number of sweeps that check all of them. Their deadlines are seconds away, so that is often
	// enough.
	sweepRound = 16
)

// sweepShare returns how many of n sessions or requests one sweep checks.
func sweepShare(n int) int { return min(n, max(sweepSome, n/sweepRound)) }

// beginSweep ends the last sweep of sessions, and begins the next. If there are many it is spread over the ticks to come: each session may
// need a packet, and players would wait for hundreds of them.
func (s *State) beginSweep() {
	s.sweepSessions(0)
	n := len(s.sessions.order)
	if s.unswept = sweepShare(n); n <= sweepSome {
		s.sweepSessions(0)
	}
}

// sweepSessions checks the deadlines of the next sessions, until so many of the sweep are left.
func (s *State) sweepSessions(left int) {
	for s.unswept = min(s.unswept, len(s.sessions.order)); s.unswept > left; s.unswept-- {
		if s.swept >= len(s.sessions.order) {
			s.swept = 0
		}
		t := s.sessions.order[s.swept]
		s.swept++
		s.interests.sweepFollows(t)
		s.watching.sweep(t)
		s.sweepSession(t)
	}
}

// sweepSession checks the deadlines of one session.
func (s *State) sweepSession(t *session) {
	switch {
	case t.conn.away():
		s.checkAway(t)
	case t.conn.keeps && t.conn.silent():
		s.loseCarrier(t, "no sign of life")
	default:
		t.conn.checkAlive(t.state != wire.StateNew)
	}
	s.waiting.sweepAsked(t)
	s.tellAway(t)
	t.sweepWill()
	if t.adopted == adoptedOwned {
		s.loaded = append(s.loaded, t) // another session may have got what it waits for
	}
	if t.unacked.len() > s.cfg.Backlog/leastLeave {
		t.eject(wire.ReasonSlow, fmt.Sprintf("the client is not acknowledging objects that left: more than %d objects", s.cfg.Backlog/leastLeave))
	}
	t.conn.checkHeld()
	s.interests.resume(t)
	if !t.conn.away() {
		t.conn.acknowledge(lateHeartbeat)
		t.conn.sendAcks()
	}
	s.openings.sweepQuestions(t)
	t.forgetFormer()
	t.forgetOwnerCalls()
	s.requests.giveUp(t, func(q *request) bool { return q.deadline <= s.now })
}

// leastLeave is the least size of a ClientLeave in bytes. A backlog cannot contain more than Backlog/leastLeave of
// them. So a client with more unacknowledged leaves has read some and does not say so.
const leastLeave = 4
