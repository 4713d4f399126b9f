package worldtime

import "time"

// Report is the leader's time. It travels as JSON.
type Report struct {
	Now int64 `json:"now"`
	Aim int64 `json:"aim"` // before Now while the world runs at half speed
}

// Report returns what a leader tells the others.
func (c *Clock) Report() Report { return Report{Now: c.now, Aim: c.aim()} }

// Hear takes the answer to a question that was sent when Reading.Ran was asked. The leader has made it at some moment
// since then, so the clock moves only as far as it must to agree with that. After ErrAhead it has not moved.
func (c *Clock) Hear(r Report, asked time.Duration) error {
	if asked < c.heard {
		return nil // a newer report may have overtaken it
	}
	if latest := r.Now + int64(c.last.Ran-asked); time.Duration(c.now-latest) > MaxBack {
		return ErrAhead
	}

	c.origin = min(c.origin, r.Aim-int64(asked))
	c.Overhear(r)
	return nil
}

// Overhear takes a report of unknown age, which can only prove that it is later than this clock shows.
func (c *Clock) Overhear(r Report) {
	c.heard = c.last.Ran
	c.origin = max(c.origin, r.Aim-int64(c.last.Ran))
	c.now = max(c.now, c.aim())
	if time.Duration(r.Now-c.now) > Tolerance {
		c.now = r.Now
	}
}

// Join is Hear for a process that has not used the time yet, which may therefore go back.
func (c *Clock) Join(r Report, asked time.Duration) {
	c.origin = min(c.origin, r.Aim-int64(asked))
	c.now = c.aim()
	c.Overhear(r)
}

// Memo is what a daemon leaves for its next start. It is stored as JSON.
type Memo struct {
	Now   int64         `json:"now"`
	Ahead time.Duration `json:"ahead,omitempty"`
}

// Memo returns the state of the clock for Resume.
func (c *Clock) Memo() Memo { return Memo{Now: c.now, Ahead: c.Ahead()} }

// Resume tells a clock that was not used yet about the run before. A jump forward that was waiting then waits anew.
//
// It returns how far the wall clock is in the world's past, if at all. Nobody knows which of the two is wrong, so the
// wall clock counts. But a machine that has just booted may be about to set it, and that is followed at once.
func (c *Clock) Resume(m Memo) (behind time.Duration) {
	passed := time.Duration(c.last.Wall - m.Now)
	if passed < -Tolerance {
		c.reached = m.Now
		return -passed
	}

	if down := passed - m.Ahead; m.Ahead > 0 && down > -Tolerance && down < c.Patience {
		c.origin = c.last.origin() - int64(m.Ahead)
		c.now = c.aim()
	}
	return 0
}
