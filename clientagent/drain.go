package clientagent

import (
	"cmp"
	"context"
	"errors"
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
	s.draining, s.moving.leavesUntil = *b, 0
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
// returns how many, when that agent has them. In a cluster, the sessions stay here if that agent dies or refuses them, and Move returns an
// error. If ctx ends first, the move goes on without the caller. This agent takes no sessions of others for the next 10 s, or until a drain
// is revoked. It is safe for concurrent use.
func (a *Agent) Move(ctx context.Context, to do.ID, addr string, most int) (int, error) {
	if most <= 0 {
		return 0, nil
	}
	a.moves.Lock()
	defer a.moves.Unlock()
	order := &wire.MoveSessions{To: do.ControlOf(do.RoleClientAgent, to), Addr: addr, Most: uint32(min(most, MoveAtOnce))}
	n, err := a.move(ctx, order)
	arriving := false
	if n == 0 && err == nil && a.carryOut(func() { arriving = len(a.state.moving.unconfirmed) > 0 }) && arriving {
		if err = a.await(ctx, func() bool { return len(a.state.moving.unconfirmed) == 0 }); err == nil {
			n, err = a.move(ctx, order)
		}
	}
	if err != nil {
		return 0, fmt.Errorf("clientagent: %s: move sessions: %w", a.cfg.Name, err)
	}
	return n, nil
}

// move carries out one order. The caller holds a.moves.
func (a *Agent) move(ctx context.Context, order *wire.MoveSessions) (n int, err error) {
	var channels []do.Channel
	a.carryOut(func() {
		a.step(wire.Message{Body: order})
		channels, n, err = a.state.Departing(), len(a.state.moving.chosen), a.state.moving.failure
	})
	if n == 0 {
		return 0, err
	}
	if err := a.part.DepartFrom(ctx, channels); err != nil {
		return 0, err
	}
	return n, a.handOver(ctx)
}

// arriveTime is how long other nodes may take to receive what sessions have said before they moved.
const arriveTime = 2 * time.Second

// handOver hands the chosen sessions over, and waits until the other agent has them, or they are back.
func (a *Agent) handOver(ctx context.Context) (err error) {
	a.carryOut(func() {
		if err = a.takeInbox(); err == nil { // what was sent to them until now
			a.step(wire.Message{Body: &wire.SendSessions{}})
			a.route() // before Sync
		}
	})
	if err != nil {
		return err
	}
	arriving, cancel := context.WithTimeout(ctx, arriveTime)
	defer cancel()
	_ = a.part.Sync(arriving) // a node that does not answer is about to be declared dead
	a.carryOut(func() { a.step(wire.Message{Body: &wire.SendSessions{}}) })
	var failure error
	err = a.await(ctx, func() bool {
		failure = a.state.moving.failure
		return !a.state.HandsOver()
	})
	return cmp.Or(err, failure)
}

var errEnded = errors.New("the agent has ended")

// await returns when is reports true, which runs on the agent's goroutine.
func (a *Agent) await(ctx context.Context, is func() bool) error {
	look := time.NewTicker(time.Millisecond)
	defer look.Stop()
	for done := false; ; {
		if !a.carryOut(func() { done = is() }) {
			return errEnded
		}
		if done {
			return nil
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
