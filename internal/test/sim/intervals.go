package sim

import (
	"time"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/do"
)

// judgeIntervals checks that a client has the intervals that its agent takes it to have, whatever has happened to its
// session. Otherwise one would stay wrong, because the agent tells only changes.
func (c *player) judgeIntervals(session do.ID) {
	for _, a := range c.w.agents {
		if a == nil || a.conns[session] == nil {
			continue
		}

		for _, o := range c.client.Sorted() {
			why, ok := a.state.Explain(session, o.ID, clientagent.Facts{})
			if !ok || !why.Sees || !o.Visible {
				continue
			}

			has := time.Duration(o.Timing.Interval) * time.Millisecond
			if has != why.Interval || (has > 0 && !c.client.KnowsIntervals()) {
				c.w.problem("%s has the interval %v for %s, not %v", c.name, has, c.w.nameOf(o.ID), why.Interval)
			}
			if has > 0 {
				c.w.count.Intervals++
			}
		}
	}
}
