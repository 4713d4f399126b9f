package ai

import (
	"time"

	"github.com/otpd/otpd/wire"
)

const (
	// answerEvery is how long answers may wait for the rest of a batch, in nanoseconds.
	answerEvery = int64(20 * time.Millisecond)
	// clockEvery is for how many messages other than calls the clock is read once.
	clockEvery = 16
)

// handleBatch handles the messages that pull has taken. Under overload they are a backlog of seconds, so it keeps an eye on the clock.
func (r *Repository) handleBatch() {
	if len(r.batch) == 0 {
		r.behind = 0
		return
	}
	began := r.loop.Now()
	now, flushed := began, began
	for i, m := range r.batch {
		if _, ok := m.Body.(*wire.AskHealth); ok && r.member != nil {
			r.tellHealth(m.From, now)
			continue
		}
		call, isCall := m.Body.(*wire.Call)
		if isCall || i%clockEvery == clockEvery-1 {
			now = r.loop.Now()
		}
		if now-flushed >= answerEvery {
			r.flush()
			r.loop.NotBlocked()
			flushed = now
		}
		if isCall && call.Deadline != 0 && r.core.TooLate(call.Deadline, now, now-began, r.behind) {
			late := *call
			late.Deadline, m.Body = now, &late
		}
		r.core.Step(m, now)
	}
	r.behind = now - began
	r.member.Worked()
}
