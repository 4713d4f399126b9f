// Package backoff computes the pauses between attempts. It reads no clock and adds no jitter, so pure cores can use it.
package backoff

import "time"

// Doubling is a series of pauses that begins with First, and doubles until it stays at Max.
type Doubling struct {
	First, Max time.Duration
}

// Next returns the pause that follows another one. The first pause follows 0.
func (d Doubling) Next(last time.Duration) time.Duration {
	if last > d.Max/2 {
		return d.Max
	}
	return min(max(2*last, d.First), d.Max)
}

// After returns the pause after a number of failures in a row, which is 0 if there were none.
func (d Doubling) After(failures int) time.Duration {
	if failures <= 0 {
		return 0
	}

	doublings := failures - 1
	if d.First > d.Max>>doublings { // shifting First could overflow
		return d.Max
	}
	return d.First << doublings
}
