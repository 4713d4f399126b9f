package clientagent

import (
	"context"
	"crypto/subtle"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A client that comes to another agent is sent to the one with its session. If it comes to another one again instead, it cannot reach
// this one, although the daemons reach each other. Then the session moves to where the client is.

// claim is what a session knows of its client's visits to other agents, since that was last let in here.
type claim struct {
	since int64      // the first visit; 0: there was none
	by    do.Channel // the agent to which the session is to move; zero: it stays
}

const (
	// followFor is how long a client has for following a redirect, nanoseconds. It dials several agents at once, so an earlier visit proves nothing.
	followFor = int64(1e9)
	// claimTime is how long the move of claimed sessions may take.
	claimTime = 10 * time.Second
)

// claim notes that the client of a session has come to another agent.
func (m *moving) claim(asked *wire.Message, b *wire.ClaimSession) {
	s := m.state
	t := s.sessions.addressed(asked.To)
	if t == nil || subtle.ConstantTimeCompare(b.Token, t.conn.tokens.newest[:])|subtle.ConstantTimeCompare(b.Token, t.conn.tokens.before[:]) == 0 {
		return
	}
	_, takes := s.wills.heirAt(asked.From)
	switch {
	case t.claim.since == 0:
		t.claim.since = s.now
	case s.now-t.claim.since >= followFor && takes && t.canMove() && m.context == 0:
		if t.claim.by.IsZero() {
			m.claimed = append(m.claimed, t)
		}
		t.claim.by = asked.From
	}
}

// nextClaim returns the order that moves some of the claimed sessions, or nil if there are none.
func (m *moving) nextClaim() *wire.MoveSessions {
	if len(m.claimed) == 0 {
		return nil
	}
	to := m.claimed[0].claim.by
	h, _ := m.state.wills.heirAt(to) // or else choose refuses it
	return &wire.MoveSessions{To: to, Addr: h.Address}
}

// takeClaimed returns the sessions that an agent has claimed. Those that do not move now have to be claimed again.
func (m *moving) takeClaimed(by do.Channel) (all []*session) {
	m.claimed = slices.DeleteFunc(m.claimed, func(t *session) bool {
		if t.claim.by != by {
			return t.claim.by.IsZero() // its client has returned
		}
		if t.claim.by = (do.Channel{}); !t.ended {
			all = append(all, t)
		}
		return true
	})
	return all
}

// unreachable is Stats.Unreachable. One player's trouble passes with the next word of any other.
func (m *moving) unreachable() bool { return m.unreached > m.state.stats.BytesIn }

// moveClaimed begins to move sessions that other agents have claimed, unless a move is under way.
func (a *Agent) moveClaimed(ctx context.Context) {
	order := a.state.moving.nextClaim()
	if order == nil || a.state.HandsOver() || !a.moves.TryLock() {
		return
	}
	a.wg.Go(func() {
		defer a.moves.Unlock()
		ctx, cancel := context.WithTimeout(ctx, claimTime)
		defer cancel()
		switch n, err := a.move(ctx, order); {
		case err != nil:
			a.log.Warn("players cannot reach this daemon, and their sessions have not moved", "address", a.cfg.Address, "to", order.Addr, "err", err)
		case n > 0:
			a.log.Warn("players cannot reach this daemon, so their sessions go to one that they reach: either it has stalled, or the route to its public address is broken",
				"address", a.cfg.Address, "to", order.Addr, "sessions", n)
		}
	})
}
