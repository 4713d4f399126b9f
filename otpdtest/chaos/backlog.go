package chaos

import (
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// backlog tells stranded messages from those that catch up after a downtime. Both are long overdue, but the delay of a
// target that catches up keeps falling.
type backlog struct {
	w       *world
	targets map[do.ID]progress // that have overdue messages
}

// progress is the least delay that the oldest message of a target has had, and when that was.
type progress struct {
	delay time.Duration
	at    time.Time
}

func newBacklog(w *world) *backlog { return &backlog{w: w} }

// due returns the messages to wait for, out of a list that is sorted by time. It ends the trial if one is stranded.
func (b *backlog) due(messages []messagerow.Row, now time.Time) (due []messagerow.Row) {
	targets := map[do.ID]progress{}

	for _, m := range messages {
		if m.Due.After(now) || b.w.cfg.allows(describeStranded(m)) {
			continue
		}
		due = append(due, m)

		delay := now.Sub(m.Due)
		if _, hasOlder := targets[m.Target]; hasOlder || delay <= shortRest {
			continue
		}

		best, known := b.targets[m.Target]
		if !known || delay < best.delay {
			best = progress{delay, now}
		}
		if now.Sub(best.at) > patience {
			b.w.t.stop("stranded "+m.Name(), "%s\nIt was due %s ago.", describeStranded(m), delay.Round(time.Second))
		}
		targets[m.Target] = best
	}

	b.targets = targets
	return due
}

func describeStranded(m messagerow.Row) string {
	why := m.Error
	if m.State == messagerow.Waiting {
		why = "its target or the target's map is not in the world, or it repeats faster than it can be delivered"
	}
	return fmt.Sprintf("a message is stranded: %s(%s) from %s to %s is %s: %s",
		m.Name(), m.Args, m.SenderHandler, m.Target, m.State, why)
}
