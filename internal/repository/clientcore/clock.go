package clientcore

// Clock estimates a server's clock, and how wrong the estimate may be. Each exchange of four timestamps gives an
// interval for the difference of the clocks: NTP's formula gives the middle (RFC 5905, section 8), half of the round
// trip extends to either side. Intervals are intersected, so the shortest round trips decide, and they widen with time
// by Drift. If the intersection is empty, one of the clocks has jumped, and the newest sample counts (rule 166, with
// tighter numbers: a tenth of a millisecond on a local link, not a second).
type Clock struct {
	lo, hi int64 // bounds of the server's clock minus the local one, at time at
	at     int64 // local
	known  bool
	trip   int64 // of the newest sample
}

// Drift is how far two clocks may drift apart, in nanoseconds per second (50 ppm, the worst of a quartz).
const Drift = 50_000

// Sample adds an exchange: the request was sent at t1 and its answer received at t4 by our clock, received at t2 and
// answered at t3 by the server's. Impossible values are ignored.
func (c *Clock) Sample(t1, t2, t3, t4 int64) {
	if t4 < t1 || t3 < t2 || t4-t1 < t3-t2 {
		return
	}
	// Neither request nor answer can take less than no time: t2-t1 >= offset >= t3-t4.
	lo, hi := t3-t4, t2-t1
	if c.known {
		wide := c.widened(t4)
		a, b := max(lo, c.lo-wide), min(hi, c.hi+wide)
		if a <= b {
			lo, hi = a, b
		}
	}
	c.lo, c.hi, c.at, c.known = lo, hi, t4, true
	c.trip = t4 - t1 - (t3 - t2)
}

// widened returns by how much the bounds have grown at a local time.
func (c *Clock) widened(local int64) int64 {
	return max(0, local-c.at) / 1000 * Drift / 1_000_000
}

// Time returns the server's time at a local time, and the bound of its error, both in nanoseconds. Before the first
// sample known is false.
func (c *Clock) Time(local int64) (server, bound int64, known bool) {
	if !c.known {
		return local, 0, false
	}
	return local + c.lo + (c.hi-c.lo)/2, (c.hi-c.lo)/2 + c.widened(local) + 1, true
}

// RoundTrip returns the nanoseconds that the newest exchange took, without the time at the server. Before the first
// sample known is false.
func (c *Clock) RoundTrip() (ns int64, known bool) { return c.trip, c.known }
