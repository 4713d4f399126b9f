package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// loopback sends the messages of the two-phase commit. Those for this State are handled before the end of the Step, so a coordinator
// treats the participant in its own State like any other.
type loopback struct {
	world *world
	local []wire.Message
}

// send sends a message to some channels, of objects or of States.
func (l *loopback) send(body wire.Body, out *wire.Outbox, to ...do.Channel) {
	self := l.world.self
	var here, elsewhere []do.Channel
	for _, c := range to {
		if c == self || c.Kind == do.KindObject && l.world.mine(c.ID) {
			here = append(here, c)
		} else {
			elsewhere = append(elsewhere, c)
		}
	}
	if len(here) > 0 {
		l.local = append(l.local, wire.Message{To: here, From: self, Body: body})
	}
	if len(elsewhere) > 0 {
		out.Send(elsewhere, self, body)
	}
}

// next removes and returns the oldest message for this State.
func (l *loopback) next() *wire.Message {
	m := l.local[0]
	l.local = slices.Delete(l.local, 0, 1)
	return &m
}

// addressed returns the recipients of a message that are objects of this State.
func (w *world) addressed(m *wire.Message) (ids []do.ID) {
	for _, to := range m.To {
		if to.Kind == do.KindObject && w.mine(to.ID) {
			ids = append(ids, to.ID)
		}
	}
	return ids
}
