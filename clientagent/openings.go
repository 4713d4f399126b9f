package clientagent

import (
	"cmp"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// opening is a question for all objects in some zones below one parent. It is asked for a session that did not cover
// the zones before, or, as a repair, for all sessions that watch one place.
type opening struct {
	context uint32
	t       *session // nil for a repair
	place   *place   // only for a repair
	parent  do.ID
	watches []*placeWatch // watches to load; one that has closed does not refer to the opening any more
	left    int           // number of watches that have not closed
	unready int           // number of watches whose place is not ready
	asked   bool
	begun   uint64 // Step in which the question was sent
	ops     []*operation
	until   int64
	again   int64 // when missing objects are asked for again

	rules *zoneRules // of the parent, if it has had to wait for holds

	parked      bool // a review sends the question: see undecided
	overtaken   bool // an entry came after the opening had become undecided again, so it has to ask once more
	reviewAgain bool // its session may see more than when the first entries came

	answered  bool // the parent exists, since its State has answered
	last      bool // the parent's list is complete
	checklist openingChecklist
	finished  bool // timed out; late entries are still shown (rule 114)
}

// openings loads places for the sessions that begin to watch them, and repairs what sessions see there.
type openings struct {
	*env
	objects   *objects
	views     *views
	zones     *zones
	waiting   map[uint32][]*place // places by the context of their subscription
	byContext map[uint32]*opening
	list      []*opening          // ascending by time
	questions map[uint32]*session // sessions by the context of their open questions
	unheld    []*opening          // wait until their sessions may hold more zones
	holdAt    int64               // when all holds are repeated
}

// add creates an opening. ask sends its question.
func (ld *openings) add(t *session, parent do.ID) *opening {
	timeout := int64(ld.cfg.OpeningTimeout)
	o := &opening{
		context: ld.context(), t: t, parent: parent,
		until: ld.now + timeout, again: ld.now + timeout/2,
	}
	ld.byContext[o.context] = o
	ld.list = append(ld.list, o)
	return o
}

func (o *opening) zones() []do.Zone {
	zones := make([]do.Zone, 0, len(o.watches)+1)
	if o.place != nil {
		zones = append(zones, o.place.loc.Zone)
	}
	for _, w := range o.watches {
		if o.loads(w) {
			zones = append(zones, w.place.loc.Zone)
		}
	}
	return zones
}

// loads reports whether o still loads w.
func (o *opening) loads(w *placeWatch) bool { return w.opening == o || w.late == o }

// askMissing asks for listed objects that are still missing. The parent's State has asked for them before, but the
// agent would not be told if a link had lost that.
func (ld *openings) askMissing(o *opening) {
	ask := wire.AskEntries{Context: o.context, Asker: ld.self, Parent: o.parent, Zones: o.zones(), DOs: o.checklist.missing()}
	for _, b := range ask.Split() {
		ld.out.SendTo(do.ObjectChannel(b.DOs[0]), ld.self, b)
	}
}

// strike removes a closed watch from its opening. Entries that still come for it are dropped (rule 116).
func (ld *openings) strike(w *placeWatch) {
	o := cmp.Or(w.opening, w.late)
	w.opening, w.late = nil, nil
	if o.left--; o.left == 0 {
		ld.drop(o)
		ld.settleOps(o, 0, "")
		return
	}
	if !o.asked && !w.place.ready {
		if o.unready--; o.unready == 0 {
			ld.ask(o)
		}
	}
}

// drop removes an opening. Late replies are ignored (rule 115).
func (ld *openings) drop(o *opening) {
	delete(ld.byContext, o.context)
	ld.zones.releaseAny(o.rules)
	o.rules = nil
	ld.list = slices.DeleteFunc(ld.list, func(other *opening) bool { return other == o })
	if o.place != nil && o.place.refresh == o {
		o.place.refresh = nil
	}
}

// settleOps tells the operations that waited for an opening that it has ended.
func (ld *openings) settleOps(o *opening, code wire.Code, text string) {
	ops := o.ops
	o.ops = nil
	for _, op := range ops {
		code, text := code, text
		if op.anew || code == wire.CodeNoParent && op.h.follow != nil {
			code, text = 0, "" // There is nothing to see there, and the followed object may go elsewhere.
		}
		if op.waits--; code != 0 || op.waits == 0 {
			op.finish(code, text)
		}
	}
}

// loaded ends an opening. Its sessions have seen all objects.
func (ld *openings) loaded(o *opening, code wire.Code, text string) {
	ld.drop(o)
	for _, w := range o.watches {
		if o.loads(w) {
			w.opening, w.late = nil, nil
		}
	}
	if o.place != nil {
		ld.repaired(o)
	}
	if o.reviewAgain {
		ld.zones.reviewSession(o.t)
	}
	ld.settleOps(o, code, text)
}

// zonesObjects handles a part of the parent's list, and the entries of objects that its State holds.
func (ld *openings) zonesObjects(b *wire.ZonesObjects) {
	if b.Last {
		ld.questionDone(b.Context)
	}
	o := ld.byContext[b.Context]
	if o == nil {
		return
	}
	if !o.answered {
		o.answered = true
		ld.setAbsent(o, false)
	}
	for i := range b.Entries {
		ld.loadEntry(o, &b.Entries[i])
	}
	o.checklist.list(b.List)
	if o.place != nil {
		for i := range b.List {
			if known := ld.objects.byID[b.List[i].DO]; known != nil {
				known.listed = o.context
			}
		}
	}
	o.last = o.last || b.Last
	ld.checkLoaded(o)
}

// entries handles replies for listed objects that other States hold: an entry, or that the object is not here.
func (ld *openings) entries(b *wire.ZoneEntries) {
	o := ld.byContext[b.Context]
	if o == nil {
		return
	}
	for i := range b.Entries {
		ld.loadEntry(o, &b.Entries[i])
		o.checklist.check(b.Entries[i].DO, o.last)
	}
	for _, l := range b.Gone {
		if known := ld.objects.byID[l.DO]; known != nil {
			switch {
			case l.Version.IsZero():
				ld.views.remove(known) // the object does not exist any more
			case known.listed == o.context:
				known.listed = 0
			}
		}
		o.checklist.check(l.DO, o.last)
	}
	ld.checkLoaded(o)
}

// checkLoaded ends an opening if the list is complete and all objects on it are accounted for.
func (ld *openings) checkLoaded(o *opening) {
	switch {
	case !o.last || o.checklist.left > 0:
	case o.overtaken:
		ld.repeat(o)
	default:
		ld.loaded(o, 0, "")
	}
}

// repeat asks the question of an opening again, after it has got all its answers.
func (ld *openings) repeat(o *opening) {
	o.overtaken, o.reviewAgain, o.last = false, false, false
	o.checklist = openingChecklist{}
	for _, w := range o.watches {
		if o.loads(w) {
			w.incomplete = false // the new entries tell
		}
	}
	ld.ask(o)
}

// loadEntry shows an entry to the session that has asked for it. An entry of a zone that has closed is dropped (rule
// 116), and one of an object in view changes nothing (rule 113).
func (ld *openings) loadEntry(o *opening, e *wire.Entry) {
	if o.place != nil {
		ld.repairEntry(o, e)
		return
	}
	w := o.t.watches[e.Location]
	if w == nil || !o.loads(w) || !ld.views.mayShow(e) {
		return
	}
	o.overtaken = o.overtaken || ld.undecided(o)

	known := ld.objects.byID[e.DO]
	fresh := known == nil
	if known != nil {
		switch {
		case e.Version.Inc < known.version.Inc:
			return
		case known.otherLife(e.Version), len(known.viewers) > 0 && e.Version.N > known.version.N:
			// An entry is never newer than the messages before it, so some of them were lost.
			ld.views.refreshObject(known, e, true)
			known = ld.objects.byID[e.DO]
		case known.location != e.Location && len(known.viewers) > 0:
			ld.views.relocate(known, e.Location, nil)
			known = ld.objects.byID[e.DO]
		}
	}
	if known == nil {
		known = ld.objects.add(e.DO, e.Class)
	}
	if len(known.viewers) == 0 {
		known.unplace()
		ld.zones.setLocation(known, e.Location)
		known.moved, known.entered = ld.seq, true
		if fresh { // otherwise the place may have closed meanwhile
			w.place.take(known)
		}
	}
	ld.views.learn(known, e)
	had := o.t.conn.waiting()
	ld.views.addViewer(o.t, known, e, true)
	o.t.conn.output.loaded += o.t.conn.waiting() - had
}

// Loaded returns how many bytes openings have produced since the last flush.
func (s *State) Loaded() int { return s.output.loaded }

// setAbsent notes whether the parent of an opening exists. If it does not, objects that have moved there without
// entering leave the view.
func (ld *openings) setAbsent(o *opening, absent bool) {
	for _, w := range o.watches {
		if o.loads(w) {
			ld.setPlaceAbsent(w.place, absent)
		}
	}
	if o.place != nil {
		ld.setPlaceAbsent(o.place, absent)
	}
}

func (ld *openings) setPlaceAbsent(p *place, absent bool) {
	if p.absent = absent; !absent {
		return
	}
	for _, known := range slices.Clone(p.objects) {
		if !known.entered {
			ld.views.hide(known)
		}
	}
}

// sweep answers openings that take too long, which only happens if a partition is dead or a zone cannot wake (rule 114). They stay open as
// long as a session watches a place that they have not loaded.
func (ld *openings) sweep() {
	ld.sweepHolds()
	for i := 0; i < len(ld.list); {
		o := ld.list[i]
		if o.last && !o.finished && ld.now >= o.again {
			o.again = o.until
			ld.askMissing(o)
		}
		switch {
		case o.finished || ld.now < o.until:
			i++
		case o.place == nil:
			o.finished = true
			ld.stats.OpeningTimeouts++
			for _, w := range o.watches {
				if o.loads(w) {
					w.opening, w.late = nil, o
				}
			}
			why := "not all shards answered"
			if !o.answered && ld.maySleep(o.parent) {
				why = "its zones are not awake yet: their objects follow when they are"
			}
			ld.settleOps(o, wire.CodeTimeout, why)
			i++
		default:
			ld.drop(o) // removes o from the list
		}
	}
}

// openingChecklist has the children in the parent's list that other States hold and that are still missing. The zero value is empty.
type openingChecklist struct {
	open map[do.ID]bool // true: listed, but missing; false: it came before it was listed (rule 110)
	left int            // number of missing objects
}

// list adds objects of the parent's list.
func (c *openingChecklist) list(chunk []wire.Listed) {
	for _, l := range chunk {
		if _, early := c.open[l.DO]; early {
			delete(c.open, l.DO)
			continue
		}
		c.set(l.DO, true)
		c.left++
	}
}

// check notes that an object came, or is not there. If the list is complete, others than the missing ones do not matter.
func (c *openingChecklist) check(id do.ID, complete bool) {
	if c.open[id] {
		delete(c.open, id)
		c.left--
	} else if !complete {
		c.set(id, false)
	}
}

func (c *openingChecklist) set(id do.ID, missing bool) {
	if c.open == nil {
		c.open = map[do.ID]bool{}
	}
	c.open[id] = missing
}

// missing returns the missing objects.
func (c *openingChecklist) missing() (ids []do.ID) {
	for id, missing := range c.open {
		if missing {
			ids = append(ids, id)
		}
	}
	return ids
}

// question is a question to a parent that was sent for a session and is not answered.
type question struct {
	context uint32 // context of the opening, which may have been dropped
	until   int64  // when the question is given up
}

// maxUnwanted limits the open questions of a session for zones that it has closed again. A reply can contain all
// objects of a large zone, and a client could close and open that zone in every frame. Further openings are postponed
// until a question is answered, and are dropped if their zones have closed by then.
const maxUnwanted = 8

// ask sends the question of an opening. All its places are ready, so nothing can be missed (rule 106).
func (ld *openings) ask(o *opening) {
	o.parked = ld.undecided(o)
	if o.parked {
		return
	}
	if !ld.hold(o) || o.t != nil && !ld.mayAsk(o) {
		return
	}
	o.asked, o.begun = true, ld.seq
	ld.out.SendTo(do.ObjectChannel(o.parent), ld.self, &wire.GetZonesObjects{Context: o.context, Parent: o.parent, Zones: o.zones()})
}

// mayAsk counts a question of a session, or postpones the opening.
func (ld *openings) mayAsk(o *opening) bool {
	t := o.t
	switch {
	case t.ended:
		return false
	case ld.tooManyUnwanted(t):
		t.postponed = append(slices.DeleteFunc(t.postponed, ld.dropped), o)
		return false
	}
	t.questions = append(t.questions, question{o.context, ld.now + int64(ld.cfg.OpeningTimeout)})
	ld.questions[o.context] = t
	return true
}

// tooManyUnwanted reports whether the session has reached maxUnwanted.
func (ld *openings) tooManyUnwanted(t *session) bool {
	unwanted := 0
	for _, q := range t.questions {
		if ld.byContext[q.context] == nil {
			unwanted++
		}
	}
	return unwanted >= maxUnwanted
}

// dropped reports whether an opening is not wanted any more.
func (ld *openings) dropped(o *opening) bool { return ld.byContext[o.context] != o }

// questionDone removes a question, and sends those that it has postponed.
func (ld *openings) questionDone(context uint32) {
	t := ld.questions[context]
	if t == nil {
		return
	}
	delete(ld.questions, context)
	t.questions = slices.DeleteFunc(t.questions, func(q question) bool { return q.context == context })
	for len(t.postponed) > 0 && !ld.tooManyUnwanted(t) {
		o := t.postponed[0]
		t.postponed = t.postponed[1:]
		if !ld.dropped(o) {
			ld.ask(o)
		}
	}
}

// sweepQuestions gives up questions that took too long.
func (ld *openings) sweepQuestions(t *session) {
	for len(t.questions) > 0 && t.questions[0].until <= ld.now {
		ld.questionDone(t.questions[0].context)
	}
}

// forgetQuestions forgets the questions of a session that has ended.
func (ld *openings) forgetQuestions(t *session) {
	for _, q := range t.questions {
		delete(ld.questions, q.context)
	}
	t.questions, t.postponed = nil, nil
}
