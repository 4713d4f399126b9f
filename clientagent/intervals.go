package clientagent

import (
	"cmp"
	"slices"
	"time"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/interval"
	"github.com/otpd/otpd/wire"
)

// A client draws an object late if its positions are far apart. It must not conclude that from the gaps that it sees,
// since pushes look the same, and a player can choose the gaps of an avatar. So the agent tells it each object's
// interval: the period of a slow tick that walks the object, or the time by which detail or a budget puts it off.
//
// Whatever may change an interval lists the object for its session, and the end of the Step tells what has changed.

const (
	// maxIntervalAliases is how many objects one frame names.
	maxIntervalAliases = 1000
	// slowStepSlack and two periods after its last slow step, an object no longer counts as walked by that tick.
	slowStepSlack = int64(500 * time.Millisecond)
)

// slowTick is what an object's AI has last said about its steps.
type slowTick struct {
	period uint16 // milliseconds; 0: no slow tick walks the object
	at     int64
}

// sessionIntervals is what a session needs to keep its client's intervals current.
type sessionIntervals struct {
	complete bool           // the client has been told that it gets all intervals
	thinned  bool           // detail or a budget has given some of its objects an interval
	listed   bool           // in env.intervals.sessions
	objects  []*knownObject // whose intervals may have changed
}

// agentIntervals is the part of env for intervals.
type agentIntervals struct {
	sessions []*session // whose intervals may have changed
}

func (t *session) readsTiming() bool { return t.reads&wire.ReadsTiming != 0 }

// checkIntervals has the end of the Step look at the session.
func (t *session) checkIntervals() {
	if t.readsTiming() && !t.intervals.listed {
		t.intervals.listed = true
		t.env.intervals.sessions = append(t.env.intervals.sessions, t)
	}
}

// checkInterval has the end of the Step look at the object. k may be nil.
func (k *knownObject) checkInterval() {
	if k == nil || (k.interval == 0 && k.o.slowTick.period == 0 && !k.t.intervals.thinned) || !k.t.readsTiming() {
		return
	}

	k.t.intervals.objects = append(k.t.intervals.objects, k)
	k.t.checkIntervals()
}

// checkIntervals is called when the interval of a place has changed.
func (w *placeWatch) checkIntervals() {
	t := w.session
	if !t.readsTiming() {
		return
	}

	t.intervals.thinned = true
	for _, o := range w.place.objects {
		t.known.get(o.alias).checkInterval()
	}
}

// checkAllIntervals is for a change that may concern any object of the session.
func (t *session) checkAllIntervals() {
	if t.readsTiming() && t.intervals.thinned {
		t.intervals.objects = t.known.sorted()
		t.checkIntervals()
	}
}

// entrySent is called when the client has been sent the values of an object in view.
func (k *knownObject) entrySent() {
	if !k.silent { // a ClientEnter resets it
		k.interval = 0
	}
	k.checkInterval()

	if t := k.t; !t.intervals.complete && k.o.hasPosition() {
		t.checkIntervals()
	}
}

func (o *object) hasPosition() bool { return o.class != nil && o.class.Marks().Has(fields.Position) }

// wantedInterval returns the interval that the client should have for an object in view.
func (k *knownObject) wantedInterval() uint16 {
	var thinned uint16
	switch w := k.placeWatch(); {
	case k.owned:
	case w != nil && (k.goesWithCell() || (!k.o.hidden && !k.bypassesFeed())):
		thinned = max(w.detailInterval(), w.waits.interval)
	default:
		thinned = k.t.ration.markedWaits.interval
	}
	return max(thinned, k.o.slowTick.period)
}

// detailInterval returns the interval that detail by distance gives to the objects of a place.
func (r remoteness) detailInterval() uint16 {
	if r.every <= 1 {
		return 0
	}
	return interval.Told(time.Duration(int64(r.every) * r.tick))
}

// tellIntervals ends a Step.
func (s *State) tellIntervals() {
	for _, t := range s.intervals.sessions {
		if !t.ended {
			t.tellIntervals()
		}
		t.intervals.listed = false
		t.intervals.objects = nil
	}

	clear(s.intervals.sessions)
	s.intervals.sessions = s.intervals.sessions[:0]
}

func (t *session) tellIntervals() {
	if t.conn.rationed {
		t.measureDistances()
	}

	var changed []*knownObject
	for _, k := range t.intervals.objects {
		if k.view < 0 || k.unshown || !k.o.hasPosition() {
			continue
		}
		if wanted := k.wantedInterval(); wanted != k.interval {
			k.interval = wanted
			changed = append(changed, k)
		}
	}
	slices.SortFunc(changed, func(a, b *knownObject) int {
		return cmp.Or(cmp.Compare(a.interval, b.interval), cmp.Compare(a.o.alias, b.o.alias))
	})

	for len(changed) > 0 || !t.intervals.complete {
		f := wire.ClientIntervals{Complete: true}
		if len(changed) > 0 {
			f.Interval = changed[0].interval
		}
		for len(changed) > 0 && changed[0].interval == f.Interval && len(f.Aliases) < maxIntervalAliases {
			f.Aliases = append(f.Aliases, changed[0].o.alias)
			changed = changed[1:]
		}

		t.conn.send(&f)
		t.intervals.complete = true
	}
}

// slowSteps takes in which objects a slow tick walks.
func (s *State) slowSteps(b *wire.SlowSteps) {
	for _, step := range b.Steps {
		if o := s.objects.byID[step.DO]; o != nil {
			o.setSlowTick(slowTick{period: step.Period, at: s.now})
		}
	}
}

func (o *object) setSlowTick(tick slowTick) {
	changed := tick.period != o.slowTick.period
	o.slowTick = tick
	if changed {
		for _, k := range o.viewers {
			k.checkInterval()
		}
	}
}

// expireSlowTick is called when an object changes. A process that has just got the object does not know that another
// has walked it slowly, and so never says that this has ended.
func (o *object) expireSlowTick(now int64) {
	if t := o.slowTick; t.period != 0 && now-t.at > 2*int64(t.period)*1e6+slowStepSlack {
		o.setSlowTick(slowTick{})
	}
}

// inputsWait tells the owner of an object that its inputs are queued.
func (s *State) inputsWait(m *wire.Message, b *wire.InputsWait) {
	t, o := s.sessions.addressed(m.To), s.objects.byID[b.DO]
	if t != nil && t.readsTiming() && o.ownedBy(t) && !o.owner.awaited && !t.conn.paused && !t.conn.away() {
		t.conn.send(&wire.ClientInputsWait{Alias: o.alias, Wait: b.Wait})
	}
}
