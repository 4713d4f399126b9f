package stateserver

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// ErrDeposed ends a State when the database says that its partitions have a newer owner. Its objects may be out of date.
var ErrDeposed = errors.New("stateserver: the partitions have a newer owner")

// Deposed reports whether another State owns the partitions now.
func (s *State) Deposed() bool { return s.deposed }

// depose stops the State after the database has refused its epoch. Requests that wait for the database are refused. For calls and
// reviews in progress the answer is that the result is unknown. From now on Step refuses everything.
func (s *State) depose(out *wire.Outbox) {
	s.deposed = true
	for s.rows.abandon(out); len(s.requests.sent) > 0; s.rows.abandon(out) {
		s.requestRefused(s.requests.sent[0], wire.CodeEpoch, "", out)
	}
	s.coordinator.depose(out)
	for s.calls.deadlines.Len() > 0 {
		s.calls.end(s.calls.deadlines.First(), wire.CodeUnknown, out)
	}
	for _, mo := range s.moves.order {
		if !mo.decided && mo.block.dormant == nil { // else refuseParked refuses it
			_ = s.fail(requestOf(&mo.message), wire.CodeEpoch, "", out)
		}
	}
	s.refuseParked(out)
	s.moves.order, s.moves.pending, s.forSchema, s.moves.resumed = nil, nil, nil, nil
	s.participant, s.post.local, s.waits = participant{}, nil, waits{}
	s.asked = 0
}

// refuseParked refuses all messages that wait for an object.
func (s *State) refuseParked(out *wire.Outbox) {
	for _, id := range slices.SortedFunc(maps.Keys(s.waits.lines), do.ID.Compare) {
		for _, w := range s.waits.lines[id].queue {
			if w.ids[0] == id { // a bundle waits in several lines
				_ = s.refuseAll(&w.Message, out)
			}
		}
	}
}

// refuseAll refuses a request because the State is deposed. The new owner gets the same request and may carry it out.
func (s *State) refuseAll(m *wire.Message, out *wire.Outbox) error {
	if b, ok := m.Body.(*wire.Call); ok {
		return s.calls.refuse(b, wire.CodeEpoch, "", out)
	}
	if b, ok := m.Body.(*wire.SetEach); ok {
		for i := range b.Sets {
			alone := b.Sets[i].Alone(m.From)
			_ = s.refuseAll(&alone, out)
		}
	}
	if r := requestOf(m); r.Context != 0 {
		return s.fail(r, wire.CodeEpoch, "", out)
	}
	return fmt.Errorf("%v: %w", m.Body.Type(), ErrDeposed)
}
