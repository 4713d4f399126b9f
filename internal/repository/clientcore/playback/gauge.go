package playback

import "slices"

const (
	// The gauge sums up the samples of each period, of which it reads at most maxAges, and keeps the last periods.
	period  = 250
	periods = 16
	maxAges = 512
	// ageSlack is how much older than a round trip a sample counts at most. Beyond that, this link is not the cause.
	ageSlack = 150
	// The reserve is the part of the delay that waits for the next sample, and for the one after a lost one.
	firstReserve = 100
	maxReserve   = 250
	maxDelay     = 1000
	// A reserve beyond the first must not make a shot older than this on arrival. The server rewinds by 500.
	maxShotAge = 450
)

// gauge measures the delay that a link needs. While nothing moves, it keeps its result.
type gauge struct {
	// The current period.
	began    float64
	arrivals []float64 // the ages of its samples
	interval float64   // the longest

	// One number for each past period, oldest first, and what counts of them.
	ages, reserves         []float64
	usualAge, usualReserve float64
}

func (g *gauge) add(c Clock, age, interval float64) {
	if len(g.arrivals) > 0 && c.Local-g.began >= period {
		g.endPeriod()
	}
	if len(g.arrivals) == 0 {
		g.began = c.Local
	}

	if len(g.arrivals) < maxAges {
		g.arrivals = append(g.arrivals, min(max(age, 0), c.RoundTrip+ageSlack))
	}
	g.interval = max(g.interval, interval)
}

func (g *gauge) endPeriod() {
	g.ages = append(g.ages, high(g.arrivals))
	g.reserves = append(g.reserves, min(2*g.interval, maxReserve))
	if len(g.ages) > periods {
		g.ages = g.ages[1:]
		g.reserves = g.reserves[1:]
	}

	g.usualAge = high(g.ages)
	g.usualReserve = high(g.reserves)
	g.arrivals = g.arrivals[:0]
	g.interval = 0
}

// age returns how old a slow sample is when it arrives.
func (g *gauge) age(c Clock) float64 {
	if len(g.ages) == 0 {
		return c.RoundTrip / 2
	}
	return g.usualAge
}

func (g *gauge) delay(c Clock) float64 {
	reserve := g.usualReserve
	if len(g.ages) == 0 {
		reserve = firstReserve
	}

	room := max(maxShotAge-c.RoundTrip/2-g.age(c), firstReserve)
	return min(g.age(c)+min(reserve, room), maxDelay)
}

// high returns the greatest number after leaving out the top eighth.
func high(numbers []float64) float64 {
	return slices.Sorted(slices.Values(numbers))[len(numbers)-1-len(numbers)/8]
}
