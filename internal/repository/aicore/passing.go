package aicore

import (
	"time"

	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// passingPatience is how long messages wait for the next page of a pass, whose State may have died.
const passingPatience = 3 * time.Second

// arrivals gathers all messages while instances of another seat are arriving, so that no handler sees half of one.
type arrivals struct {
	s *State

	open     map[uint32]int // by pass: how many States have yet to finish it
	gathered []wire.Message
	timer    *loop.Timer // of passingPatience; nil: nothing is being gathered
}

// receive dispatches a message, or gathers it.
func (ar *arrivals) receive(m wire.Message) {
	if mark, ok := m.Body.(*wire.Passing); ok {
		ar.marked(mark)
		return
	}
	if ar.timer == nil {
		ar.s.dispatch(m)
		return
	}

	if page, ok := m.Body.(*wire.StateDone); ok && page.Next != 0 {
		ar.extend()
		ar.s.dispatch(m)
		return
	}
	ar.gathered = append(ar.gathered, m)
}

func (ar *arrivals) marked(b *wire.Passing) {
	if ar.open == nil {
		ar.open = make(map[uint32]int)
	}

	switch {
	case b.Done:
		ar.open[b.Pass]--
	case b.Pass == 0: // each State passes by itself
		ar.open[0]++
	case ar.open[b.Pass] == 0:
		ar.open[b.Pass] = int(b.States)
	}
	if ar.open[b.Pass] <= 0 {
		delete(ar.open, b.Pass)
	}

	if len(ar.open) == 0 {
		ar.finish()
	} else {
		ar.extend()
	}
}

func (ar *arrivals) extend() {
	ar.s.Timers.Stop(ar.timer)
	ar.timer = ar.s.Timers.After(passingPatience, ar.finish)
}

func (ar *arrivals) finish() {
	gathered := ar.gathered
	ar.forget()
	ar.s.takeIn(gathered, func() {})
}

// forget drops the gathered messages.
func (ar *arrivals) forget() {
	ar.s.Timers.Stop(ar.timer)
	ar.open, ar.gathered, ar.timer = nil, nil, nil
}

// takeIn dispatches the messages that bring a role or some instances, calls complete, and only then runs the handlers.
func (s *State) takeIn(messages []wire.Message, complete func()) {
	wasPaused := s.Scheduler.Paused
	s.Scheduler.Paused = true
	for i, m := range messages {
		messages[i] = wire.Message{} // or the world would be in memory twice
		s.dispatch(m)
		s.Scheduler.Drain()
	}

	complete()
	if !wasPaused {
		s.Scheduler.Release()
	}
	s.Scheduler.Drain()
}
