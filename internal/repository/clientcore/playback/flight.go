package playback

const (
	// entrySlack and two round trips are how long an entry may come after the confirmation of its input.
	entrySlack = 100
	// longestFlight ends a flight whose input is never confirmed.
	longestFlight = 2000
	// mergeTime is how long a projectile takes from its flight to the server's path.
	mergeTime = 100
	// shortestStep is how long an object must have flown to show its direction, whatever its field rounds away.
	shortestStep = 20
)

// Flight is the predicted path of the player's own projectile.
type Flight struct {
	Path func(age float64) any
	// Used reports whether the server has used its input.
	Used func() bool
	// Leads says that the server rewinds for it. It then stays as far ahead of the timeline as it was at its launch.
	Leads bool
	// Volley is the same for the projectiles that one object may turn out to be. It is comparable.
	Volley any
	// Apart returns the distance between two positions.
	Apart func(a, b any) float64
}

type flight struct {
	Flight
	parent    any
	undecided bool // it is one of a volley, and no step of an object has shown which

	launched, expires float64 // by the local clock
	start             float64 // the time on the server's path at which its age is 0
	age               float64
	merged            float64 // the weight of the server's path, from 0 to 1
}

// Launch draws a projectile before the server has made it.
func (p *Playback) Launch(c Clock, parent any, path Flight) *Track {
	if !p.started {
		p.advanceTime(c, 0)
	}

	f := &flight{Flight: path, parent: parent, launched: c.Local, expires: c.Local + longestFlight}
	for _, other := range p.Tracks {
		if other.flight != nil && other.flight.Volley == f.Volley && (other.Unmatched() || other.Undecided()) {
			other.flight.undecided = true
			f.undecided = true
		}
	}

	p.keys++
	t := &Track{Key: p.keys, Interval: Untold, parent: parent, flight: f}
	p.Tracks = append(p.Tracks, t)
	return t
}

// Unmatched reports whether the track is a projectile whose object has not entered.
func (t *Track) Unmatched() bool { return len(t.samples) == 0 }

// Undecided reports whether the track's object may still turn out to be another projectile of its volley.
func (t *Track) Undecided() bool { return t.flight != nil && t.flight.undecided }

// fliesAlone reports whether the track is a flight without an object. One whose object has left undecided may be that
// of a sibling, which takes it at its first step.
func (t *Track) fliesAlone() bool { return t.Unmatched() || (t.left && t.Undecided()) }

// joinFlight has the server's path go on from where the projectile is drawn.
func (t *Track) joinFlight(now float64) {
	if !t.Unmatched() {
		t.lag = min(0, now-t.samples[0].At-t.flight.age)
		t.flight.start = now - t.lag - t.flight.age
	}
}

// chooseFlight gives a track the flight of its volley that is nearest to its first step, and that flight's key. The
// objects of a volley enter in any order, and usually at one point.
func (p *Playback) chooseFlight(t *Track, step Sample) {
	age := step.At - t.samples[0].At
	if age < shortestStep {
		return
	}
	miss := func(f *flight) float64 { return f.Apart(f.Path(age), step.Value) }

	best := t
	for _, other := range p.Tracks {
		if other.Undecided() && other.flight.Volley == t.flight.Volley && miss(other.flight) < miss(best.flight) {
			best = other
		}
	}

	t.Key, best.Key = best.Key, t.Key
	t.flight, best.flight = best.flight, t.flight
	t.flight.undecided = false
	t.joinFlight(p.Now)
	best.joinFlight(p.Now)
}

func (t *Track) flyAlone(c Clock) {
	f := t.flight
	if f.Used() {
		f.expires = min(f.expires, c.Local+2*c.RoundTrip+entrySlack)
	}

	f.age = c.Local - f.launched
	t.ended = c.Local > f.expires
}

// merge fades to the server's path, once that is known as far as the projectile has flown, or has ended.
func (t *Track) merge(now, elapsed float64) {
	f := t.flight
	at, known := now-t.lag, t.newest().At
	if t.left && f.age >= known-f.start { // it would have to fly back
		t.ended = true
		return
	}

	reached := known >= at || known < now
	if f.Leads {
		reached = known < now-pause // it has stopped, as in a wall
	}
	if f.merged > 0 || t.left || reached {
		f.undecided = false
		f.merged += elapsed / mergeTime
		at = min(at, known)
	}
	f.age = max(f.age, at-f.start)
	if f.merged >= 1 {
		t.flight = nil
	}
}
