// Package playback is the core of a client's timeline: it decides which server time is drawn, which objects exist at
// that time, and where they are. It reads no clock and knows no schema.
//
// All times are milliseconds. The other client libraries have the same code, and the conformance suite compares them
// with this one. The rules are in docs/games/writing-a-client.md.
package playback

import (
	"math"
	"slices"
)

const (
	// The drawn time runs faster or slower by its error divided by slewTime, but within minSlew and maxSlew.
	slewTime = 400
	minSlew  = 0.02
	maxSlew  = 0.5
	// clockJump is the error beyond which the drawn time is set instead.
	clockJump = 1000
	// longestFrame is how far back a frame can still show the last position of an object.
	longestFrame = 100
	// neglect is after how long a queue counts as overdue.
	neglect = 2000
)

// Clock is a reading of the client's clocks.
type Clock struct {
	Local     float64 // never jumps
	Server    float64 // an estimate, which may be corrected
	RoundTrip float64
}

// Playback plays what a client has received, slightly late. The zero value is ready. It has one owner.
type Playback struct {
	Now    float64  // the server time that is drawn
	Delay  float64  // how far Now was behind the server's clock at the last Advance
	Tracks []*Track // what is drawn, in the order of appearance

	started bool
	local   float64 // the time of the last Advance
	keys    int
	gauge   gauge
	queue   []cue
	coming  []*Track // have entered, and wait in queue
}

// cue is something that happens when its moment is drawn, and not before the cues ahead of it.
type cue struct {
	at     float64
	after  float64 // an earlier frame must have drawn this time
	queued float64 // by the local clock
	run    func()
}

// Advance starts a frame.
func (p *Playback) Advance(c Clock) {
	elapsed := c.Local - p.local
	previous := p.Now
	p.advanceTime(c, elapsed)
	previous = max(previous, p.Now-longestFrame)

	// Cues that are added meanwhile wait for the next frame.
	for n := len(p.queue); n > 0 && len(p.queue) > 0; n-- {
		next := p.queue[0]
		if (next.at > p.Now || next.after > previous) && !p.Overdue(c) {
			break
		}
		p.queue[0] = cue{}
		p.queue = p.queue[1:]
		next.run()
	}

	for _, t := range p.Tracks {
		t.advance(c, p.Now, elapsed)
	}
	p.Tracks = slices.DeleteFunc(p.Tracks, func(t *Track) bool { return t.ended })
}

func (p *Playback) advanceTime(c Clock, elapsed float64) {
	wanted := c.Server - p.gauge.delay(c)
	off := wanted - (p.Now + elapsed)

	if p.started && math.Abs(off) <= clockJump {
		limit := elapsed * min(max(math.Abs(off)/slewTime, minSlew), maxSlew)
		p.Now += elapsed + min(max(off, -limit), limit)
	} else {
		if p.started && off < 0 {
			p.forgetTimes()
		}
		p.Now = wanted
	}

	p.started = true
	p.local = c.Local
	p.Delay = c.Server - p.Now
}

// forgetTimes makes everything due, because the server's clock was set back.
func (p *Playback) forgetTimes() {
	for i := range p.queue {
		p.queue[i].at = 0
		p.queue[i].after = 0
	}

	for _, t := range slices.Concat(p.Tracks, p.coming) {
		if !t.fliesAlone() {
			t.samples = t.samples[len(t.samples)-1:]
			t.samples[0].At = 0
			t.samples[0].orphan = false
			t.flight = nil
		}
	}
}

// Overdue reports whether the game has stopped drawing. The caller then calls Advance, which bounds the queue.
func (p *Playback) Overdue(c Clock) bool {
	return len(p.queue) > 0 && c.Local-p.queue[0].queued > neglect
}

// moment estimates when the server has sent what arrives now. It errs on the early side.
func (p *Playback) moment(c Clock) float64 { return c.Server - p.gauge.age(c) }

// Later runs fn when the moment of what arrives now is drawn.
func (p *Playback) Later(c Clock, fn func()) {
	p.queue = append(p.queue, cue{at: p.moment(c), queued: c.Local, run: fn})
}

// Enter starts the track of an object. If the object is a projectile of this player, launched is the track that Launch
// has returned for it, and otherwise nil.
func (p *Playback) Enter(c Clock, parent any, s Sample, launched *Track) *Track {
	first := point{Sample: p.dated(c, s), parent: parent}
	if launched != nil {
		launched.parent = parent
		launched.samples = []point{first}
		launched.joinFlight(p.Now)
		return launched
	}

	p.keys++
	t := &Track{Key: p.keys, Interval: Untold, parent: parent, samples: []point{first}}
	p.coming = append(p.coming, t)
	p.Later(c, func() {
		p.coming[0] = nil
		p.coming = p.coming[1:]
		p.Tracks = append(p.Tracks, t)
	})
	return t
}

// dated gives a sample without a credible time that of its arrival.
func (p *Playback) dated(c Clock, s Sample) Sample {
	if s.At <= 0 || s.At > c.Server+clockJump {
		s.At = p.moment(c)
	}
	return s
}

// Add takes in an object's next position.
func (p *Playback) Add(c Clock, t *Track, s Sample) {
	s = p.dated(c, s)
	gap := s.At - t.newest().At
	if gap > 0 && t.Undecided() {
		p.chooseFlight(t, s)
	}
	t.add(c, p.Now, s)

	if gap > 0 && gap <= rareFrom && t.measured() > 0 {
		p.gauge.add(c, c.Server-s.At, t.measured())
	}
}

// Leave ends a track, once its last position has been drawn.
func (p *Playback) Leave(c Clock, t *Track) {
	t.left = true
	if t.fliesAlone() {
		return
	}

	p.Later(c, func() { t.ended = true })
	p.queue[len(p.queue)-1].after = t.newest().At
}
