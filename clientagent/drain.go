package clientagent

import (
	"context"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// An agent that drains lets nobody in, and its players go when they like. Whoever makes it drain also decides when it ends.

// drain begins or ends the draining, and tells the clients that read it.
func (s *State) drain(b *wire.Drain) {
	if s.draining == *b {
		return
	}
	s.draining = *b
	s.offer()
	for _, t := range s.sessions.order {
		if t.reads&(wire.ReadsDraining|wire.ReadsTo) != 0 {
			t.conn.send(&wire.ClientDraining{Until: b.Until, To: b.To})
		}
	}
}

// hearsDraining reports whether the client's game makes use of the time that is left to it.
func (t *session) hearsDraining() bool { return t.reads&wire.ReadsDraining != 0 }

// refusal is what a client is told that cannot come in any more.
func refusal(d *wire.Drain) string {
	if d.To == "" {
		return "shutting down"
	}
	return "shutting down: go to " + d.To
}

// Left are the players that are still there while an agent drains. A session whose client can come back is one of them.
type Left struct {
	All  int
	Told int // those whose games were told, and make use of the time
}

// left counts the players. Connections without a Hello are nobody's.
func (s *State) left() (n Left) {
	if s.draining.Until == 0 {
		return n
	}
	for _, t := range s.sessions.order {
		if t.state == wire.StateNew {
			continue
		}
		n.All++
		if t.hearsDraining() {
			n.Told++
		}
	}
	n.All += len(s.moving.handed)
	return n
}

// Drain makes the agent let nobody in, and tells clients when the server will end, and where they can go on. A zero time revokes it.
// When Drain returns, Stats has the players that are left. It is safe for concurrent use.
func (a *Agent) Drain(until time.Time, to string) {
	order := &wire.Drain{To: to}
	if !until.IsZero() {
		order.Until = until.UnixNano()
	}
	a.carryOut(func() {
		a.step(wire.Message{To: []do.Channel{a.state.self}, Body: order})
		a.publishNow()
	})
}

// EjectAll ends the sessions of this agent as its shutdown does, so that clients log in elsewhere. It is safe for concurrent use.
func (a *Agent) EjectAll(text string) { a.carryOut(func() { a.ejectAll(text) }) }

// CutOff says whether the agent's daemon is cut off from the others. Its clients are then sent to their heirs, and sessions without one end.
// It is safe for concurrent use.
func (a *Agent) CutOff(is bool) {
	a.carryOut(func() { a.step(wire.Message{Body: &wire.CutOff{Is: is}}) })
}

// Abandon ends the agent as a crash does: its will is run, so heirs adopt its sessions, and Run returns an error. It is safe for concurrent use.
func (a *Agent) Abandon() { a.carryOut(func() { a.part.Leave() }) }

// MoveAtOnce is how many sessions Move moves at most.
const MoveAtOnce = 500

// ID is the agent's name in the cluster, made for this start.
func (a *Agent) ID() do.ID { return a.cfg.Instance }

// Move hands sessions whose clients can follow over to another agent, which clients reach at addr: some of them, at most MoveAtOnce. It
// returns how many, when that agent has them. After an error those that are not there go on here, or end with this agent. It is safe for
// concurrent use with everything but itself.
func (a *Agent) Move(ctx context.Context, to do.ID, addr string, most int) (int, error) {
	order := &wire.MoveSessions{To: do.ControlOf(do.RoleClientAgent, to), Addr: addr, Most: uint32(min(most, MoveAtOnce))}
	var channels []do.Channel
	moving := 0
	a.carryOut(func() {
		a.step(wire.Message{Body: order})
		channels, moving = a.state.Departing(), len(a.state.moving.chosen)
	})
	if moving == 0 {
		return 0, nil
	}
	err := a.part.DepartFrom(ctx, channels)
	if err == nil {
		err = a.handOver(ctx)
	}
	if err != nil {
		return 0, fmt.Errorf("clientagent: %s: move sessions: %w", a.cfg.Name, err)
	}
	return moving, nil
}

// arriveTime is how long other nodes may take to receive what sessions have said before they moved.
const arriveTime = 2 * time.Second

// handOver hands the chosen sessions over, and waits until the other agent has them.
func (a *Agent) handOver(ctx context.Context) (err error) {
	a.carryOut(func() {
		if err = a.takeInbox(); err == nil { // what was sent to them until now
			a.step(wire.Message{Body: &wire.SendSessions{}})
		}
	})
	if err != nil {
		return err
	}
	arriving, cancel := context.WithTimeout(ctx, arriveTime)
	defer cancel()
	_ = a.part.Sync(arriving) // a node that does not answer is about to be declared dead
	a.carryOut(func() { a.step(wire.Message{Body: &wire.SendSessions{}}) })
	look := time.NewTicker(time.Millisecond)
	defer look.Stop()
	for waits := true; waits; {
		if !a.carryOut(func() { waits = a.state.HandsOver() }) {
			break
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
