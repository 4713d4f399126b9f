package clientagent

import (
	"context"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A handover is a move that loses no event. From the image until the next agent has loaded the view, the old agent
// records what the session would have been sent (recorder.go). The next agent adds that to the stream (gap.go), and
// only then lets the client in. This file has the exchange between the two.

// handovers are the sessions of an agent that are being handed over.
type handovers struct {
	recorders []*session // that have left
	gaps      []*session // that have come
	waits     []func()   // see afterSync
}

// handoverTime is how long an agent waits for the other one's part. After that, events may be lost.
const handoverTime = int64(15 * time.Second)

// afterSync calls f when this agent has had all that any node has sent until now, and all nodes know its subscriptions.
func (h *handovers) afterSync(f func()) { h.waits = append(h.waits, f) }

// SyncWaits returns how many steps of handovers wait for a round trip to all nodes, which AgentSynced reports.
func (s *State) SyncWaits() int { return len(s.handovers.waits) }

func (h *handovers) synced(n int) {
	due := h.waits[:min(n, len(h.waits))]
	h.waits = slices.Clone(h.waits[len(due):])
	for _, f := range due {
		f()
	}
}

// handover handles a step of the other agent.
func (s *State) handover(from do.Channel, b *wire.Handover) {
	switch b.Step {
	case wire.HandoverAsk:
		s.reserveSeat(from, b.Session)
	case wire.HandoverSeat:
		s.invite(from, b.Session)
	case wire.HandoverVisited:
		s.visited(from, b)
	case wire.HandoverLoaded:
		s.handovers.afterSync(func() { // so the record has all that the next agent has not heard
			missed := s.stopRecorder(b.Session)
			s.out.SendTo(from, s.self, &wire.Handover{Step: wire.HandoverMissed, Session: b.Session, Missed: missed})
		})
	case wire.HandoverMissed:
		if t := s.sessions.byID[b.Session]; t != nil && t.gap != nil && t.gap.from == from {
			t.gap.missed = b.Missed
			s.handovers.afterSync(func() { s.closeGap(t) }) // so nothing that is in the record comes here later
		}
	}
}

// takeSessions handles TakeSessions. In a handover, announcements that the sessions have had must first pass here.
func (s *State) takeSessions(from do.Channel, b *wire.TakeSessions) {
	take := func() { s.moving.take(&wire.Message{From: from}, b) }
	if b.Invited {
		s.handovers.afterSync(take)
	} else {
		take()
	}
}

// askMissed tells the old agent that the view of a session is loaded.
func (s *State) askMissed(t *session) {
	old := t.gap.from
	ask := func() { s.out.SendTo(old, s.self, &wire.Handover{Step: wire.HandoverLoaded, Session: t.id}) }
	if len(t.opened) > 0 { // nobody has acknowledged these subscriptions
		s.handovers.afterSync(ask)
	} else {
		ask()
	}
}

// sweepHandovers ends the handovers whose other agent has ended, or does not answer.
func (s *State) sweepHandovers() {
	for _, t := range slices.Clone(s.handovers.recorders) {
		if s.now > t.recorder.until {
			s.stopRecorder(t.id)
		}
	}
	for _, t := range slices.Clone(s.handovers.gaps) {
		if t.ended || s.now > t.began+handoverTime || slices.Contains(s.wills.ended, t.gap.from) {
			s.closeGap(t)
		}
	}
	s.invitations.sweep(s.now)
}

// handoverEvery is the least time between two handovers of a worker, because each synchronizes all nodes.
const handoverEvery = 250 * time.Millisecond

// moveInvited tells the State which AIs are here, and begins to move sessions whose clients have visited.
func (a *Agent) moveInvited(ctx context.Context) {
	if a.cfg.LocalAIs == nil || time.Since(a.invited) < handoverEvery {
		return
	}
	a.invited = time.Now()
	if ais := a.cfg.LocalAIs(); !slices.Equal(ais, a.state.invitations.ais) {
		a.step(wire.Message{Body: &wire.LocalAIs{AIs: ais}})
	}

	order := a.state.invitations.nextMove()
	if order == nil || a.state.HandsOver() || !a.moves.TryLock() {
		return
	}
	a.wg.Go(func() {
		defer a.moves.Unlock()
		if a.sync(ctx, arriveTime) != nil {
			return // the players would have to wait for a node that has stalled
		}

		limited, cancel := context.WithTimeout(ctx, claimTime)
		defer cancel()
		if _, err := a.move(limited, order); err != nil && ctx.Err() == nil {
			a.log.Warn("sessions have not followed their avatars to another daemon", "to", order.Addr, "err", err)
		}
	})
}

func (a *Agent) sync(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return a.part.Sync(ctx)
}

// serveWaits is the shell's part of afterSync. The State's messages must have been routed.
func (a *Agent) serveWaits(ctx context.Context) {
	waits := a.state.SyncWaits()
	if waits == 0 || a.syncing {
		return
	}

	a.syncing = true
	a.wg.Go(func() {
		_ = a.sync(ctx, claimTime) // a node that does not answer is about to be declared dead
		a.carryOut(func() {
			if a.takeInbox() == nil { // or else the agent ends
				a.step(wire.Message{Body: &wire.AgentSynced{Waits: uint32(waits)}})
				a.syncing = false
			}
		})
	})
}
