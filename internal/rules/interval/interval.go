// Package interval says between which bounds the time from one position of an object to the next is told to clients.
// They draw such an object later than the others, so that it moves evenly.
package interval

import "time"

const (
	// Frequent is the longest interval that the delay of a client's timeline covers.
	Frequent = 240 * time.Millisecond
	// Longest is the interval beyond which an object does not walk, but hops.
	Longest = 1250 * time.Millisecond
)

// Told returns the milliseconds that clients are told for an interval, which is 0 outside of the bounds.
func Told(interval time.Duration) uint16 {
	if interval <= Frequent || interval > Longest {
		return 0
	}
	return uint16(interval.Milliseconds())
}
