package ai

import (
	"time"

	"github.com/otpd/otpd/wire"
)

// answerEvery is how long answers may wait for the rest of a batch, in nanoseconds.
const answerEvery = int64(20 * time.Millisecond)

// handleBatch handles the messages that pull has taken. Under overload they are a backlog of seconds, so it keeps an eye on the clock.
func (r *Repository) handleBatch() {
	if len(r.batch) == 0 {
		r.behind = 0
		return
	}
	began := r.loop.Now()
	now, flushed := began, began
	for _, m := range r.batch {
		switch b := m.Body.(type) {
		case *wire.AskHealth:
			if r.member != nil {
				r.tellHealth(m.From, now)
				continue
			}
		case *wire.Call:
			if now = r.loop.Now(); now-flushed >= answerEvery {
				r.flush()
				flushed = now
			}
			// Without a margin each call of a backlog would start just before its deadline, and be answered just after it.
			if margin := max(r.behind, now-began) / 8; b.Deadline > now && b.Deadline <= now+margin {
				late := *b
				late.Deadline, m.Body = now, &late
			}
		}
		r.core.Step(m, now)
	}
	r.behind = now - began
	r.member.Worked()
}
