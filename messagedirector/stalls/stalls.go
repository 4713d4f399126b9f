// Package stalls adds up the short stalls of a process or a link. Each is too short for a failover, but together they spoil a game.
package stalls

import (
	"fmt"
	"time"
)

// Span is how long a stall is remembered.
const Span = 30 * time.Second

// One long stall is no stutter, since a machine may be suspended or migrated. Neither are a few short ones, which any busy machine has.
const (
	leastCount = 3
	leastTotal = 2 * time.Second
)

// Sum describes the stalls of the last Span.
type Sum struct {
	Count int           `json:"count"`
	Total time.Duration `json:"total"`
}

func (s Sum) String() string {
	return fmt.Sprintf("%.1f s of the last %.0f s", s.Total.Seconds(), Span.Seconds())
}

// Window has recent stalls. Times are readings of a monotonic clock. The zero value is empty.
type Window struct {
	stalls   []stall
	sum      Sum
	stutters bool
}

type stall struct{ end, length time.Duration }

// Add notes a stall that has ended now.
func (w *Window) Add(now, length time.Duration) {
	w.stalls = append(w.stalls, stall{now, length})
	w.sum = Sum{w.sum.Count + 1, w.sum.Total + length}
}

// Stutter returns the stalls of the last Span if they amount to a stutter, and otherwise zero. A stutter lasts until fewer than two are
// left, so that it does not come and go at the threshold.
func (w *Window) Stutter(now time.Duration) Sum {
	for len(w.stalls) > 0 && now-w.stalls[0].end >= Span {
		w.sum = Sum{w.sum.Count - 1, w.sum.Total - w.stalls[0].length}
		w.stalls = w.stalls[1:]
	}
	w.stutters = w.sum.Count >= leastCount && w.sum.Total >= leastTotal || w.stutters && w.sum.Count > 1
	if !w.stutters {
		return Sum{}
	}
	return w.sum
}
