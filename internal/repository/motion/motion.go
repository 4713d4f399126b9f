// Package motion says where an object was between two samples of its position. Clients draw by this rule and AIs
// rewind by it, which is why a shot at the drawn point hits.
//
// Samples are sorted by time, and one with the same time replaces the earlier one. Before the first sample the object
// is at the first, and after the newest it is at the newest.
package motion

import "time"

const (
	// Pause is the longest gap between two samples of an object that keeps moving.
	Pause = 250 * time.Millisecond

	// Start is how long the first step after a longer gap takes.
	Start = 50 * time.Millisecond
)

// Fraction returns how much of the way from one sample to the next an object has covered, from 0 to 1. The samples are
// gap apart, and elapsed has passed since the first. If the object has teleported, it was never in between.
func Fraction(elapsed, gap time.Duration, teleported bool) float64 {
	if elapsed >= gap {
		return 1
	}

	if gap > Pause {
		elapsed -= gap - Start
		gap = Start
	}
	if teleported || elapsed <= 0 {
		return 0
	}

	return float64(elapsed) / float64(gap)
}
