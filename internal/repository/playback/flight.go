package playback

const (
	// entrySlack and two round trips are how long an entry may come after the confirmation of its input.
	entrySlack = 100
	// longestFlight ends a flight whose input is never confirmed.
	longestFlight = 2000
	// mergeTime is how long a projectile takes from its flight to the server's path.
	mergeTime = 100
)

// flight is the predicted path of the player's own projectile.
type flight struct {
	path   func(age float64) any
	used   func() bool
	parent any

	launched, expires float64 // by the local clock
	start             float64 // the time on the server's path at which its age is 0
	age               float64
	merged            float64 // the weight of the server's path, from 0 to 1
}

// Launch draws a projectile before the server has made it. used reports whether the server has used its input.
func (p *Playback) Launch(c Clock, parent any, path func(age float64) any, used func() bool) *Track {
	if !p.started {
		p.advanceTime(c, 0)
	}

	p.keys++
	f := &flight{path: path, used: used, parent: parent, launched: c.Local, expires: c.Local + longestFlight}
	t := &Track{Key: p.keys, parent: parent, flight: f}
	p.Tracks = append(p.Tracks, t)
	return t
}

// Unmatched reports whether the track is a projectile whose object has not entered.
func (t *Track) Unmatched() bool { return len(t.samples) == 0 }

func (t *Track) flyAlone(c Clock) {
	f := t.flight
	if f.used() {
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

	if f.merged > 0 || t.left || known >= at || known < now {
		f.merged += elapsed / mergeTime
		at = min(at, known)
	}
	f.age = max(f.age, at-f.start)
	if f.merged >= 1 {
		t.flight = nil
	}
}
