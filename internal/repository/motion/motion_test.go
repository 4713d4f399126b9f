package motion

import (
	"testing"
	"time"
)

func TestFraction(t *testing.T) {
	for _, c := range []struct {
		name         string
		elapsed, gap time.Duration // in milliseconds
		teleported   bool
		want         float64
	}{
		{"before the first sample", -10, 100, false, 0},
		{"on the way", 25, 100, false, 0.25},
		{"after the second sample", 150, 100, false, 1},
		{"samples of one time", 0, 0, false, 1},
		{"the longest gap of a walker", 125, 250, false, 0.5},
		{"during a pause", 950, 1000, false, 0},
		{"the step after a pause", 975, 1000, false, 0.5},
		{"just before a teleport", 99, 100, true, 0},
		{"at a teleport", 100, 100, true, 1},
	} {
		if got := Fraction(c.elapsed*time.Millisecond, c.gap*time.Millisecond, c.teleported); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
