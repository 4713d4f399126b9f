package clientagent

import "time"

// RationInfo, for otpd's own packages, says which latest values a session gets less often than they change.
type RationInfo struct {
	Budget   int           // bytes a second; 0: no limit
	SlowLink bool          // the agent has found that budget
	Reduced  int           // zones with a lower rate because of their distance
	Waiting  int           // zones whose newest values it has not been sent
	Lag      time.Duration // how long the oldest of these has waited
}

func (t *session) rationInfo() RationInfo {
	r := &t.ration
	i := RationInfo{Budget: int(r.budget), SlowLink: t.onSlowLink()}
	if !t.conn.rationed {
		return i
	}

	for _, w := range t.watches {
		if t.remotenessOf(w).every > 1 {
			i.Reduced++
		}
	}
	for w := range r.waiting.all() {
		if w.behind() {
			i.Waiting++
			i.Lag = max(i.Lag, time.Duration(t.env.now-w.putOffAt))
		}
	}
	return i
}

func (t *session) onSlowLink() bool {
	return t.ration.budget > 0 && t.ration.budget == t.conn.gauge.budget
}

// slowLinks counts the sessions that are being served within a budget which the agent has found.
func (q *output) slowLinks() (n int) {
	for _, t := range q.rationed {
		if t.onSlowLink() {
			n++
		}
	}
	return n
}

// rationing explains why the latest values of an object in view come less often than they change.
func (x *explanation) rationing(k *knownObject) {
	if x.Interval = time.Duration(k.interval) * time.Millisecond; x.Interval > 0 {
		x.note("Its positions come every %v, so a timeline draws it %v later than others.", x.Interval, x.Interval*3/2)
	}
	if k.owned || k.view < 0 {
		return
	}

	if w := k.placeWatch(); w != nil && k.goesWithCell() {
		if r := x.t.remotenessOf(w); r.every > 1 {
			x.note("Its cell is at a distance of %d, so the grid's detail sends its latest values every %v.",
				r.distance, time.Duration(int64(r.every)*r.tick).Round(time.Millisecond))
		}
	}

	i := x.t.rationInfo()
	switch {
	case i.SlowLink:
		x.note("The client's link is slower than its traffic, so latest values wait for a budget of %d bytes a second.",
			i.Budget)
	case i.Budget > 0:
		x.note("The session has a budget of %d bytes a second. Beyond that, latest values wait.", i.Budget)
	}
}
