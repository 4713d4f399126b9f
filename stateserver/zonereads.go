package stateserver

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/wire"
)

// zoneReads is this State's part in waking a zone, putting it to sleep, and sweeping below a deleted parent. Each State reads the zone, and
// takes the rows of its own partitions. So it alone has to know whether a row is current: it is, unless the State has had anything to
// do with it since it asked. Then it waits until that is over, and reads again.
type zoneReads struct {
	*world
	state *State // activates, unloads and erases

	open       map[readKey]*zoneRead
	idle       []*zoneRead          // those that may wait for rows or children, oldest first
	ready      []*zoneRead          // those that wait only for their turn at the database
	byContext  map[uint32]*zoneRead // of the questions to the database
	clock      uint64               // counts orders and questions
	touched    map[do.ID]uint64     // rows that may have been written while a question was open, and the clock then
	kept       int                  // how many of those forget has left
	scanned    bool                 // the tombstones of earlier States have been read
	scanAt     int64
	lookAt     int64 // when idle is gone through next, if it is long
	quietUntil int64 // no read that fails is reported before
}

// readKey is what an order has in common with the one that it replaces.
type readKey struct {
	at     do.Location
	sweeps bool
}

func keyOfRead(b *wire.PageZone) readKey { return readKey{b.At, b.Phase == wire.ZoneSweeping} }

// zoneRead is an order that is being done. With a zero location it looks for tombstones.
type zoneRead struct {
	wire.PageZone
	next    []*wire.DBSelect          // the pages to ask for, one for each class
	later   []*wire.DBSelect          // the first pages of the classes that wait for a survey
	asked   map[uint32]*wire.DBSelect // those without an answer
	until   int64                     // then they count as lost
	ordered uint64                    // the clock at its order
	since   uint64                    // the clock at its last questions
	waits   []do.ID                   // it goes on when these have settled
	again   bool                      // a row was left out
	rows    int
	margin  int // zoneMargin once a mark has been seen
	answer  wire.ZonePaged
}

const (
	// pageRows is how many rows of a class are asked for at once. They are activated in one Step.
	pageRows = 500
	// fewClasses is how many classes are read without a survey, which takes another round trip.
	fewClasses = 4
	// mostQuestions is how many may be open. A large world has more parents than the database reads before a question counts as lost.
	mostQuestions = 256
	// longIdle is how many waiting reads are too many to go through at each Step.
	longIdle = 64
	// mostZoneRows is the most persistent objects in a zone of a paged parent.
	mostZoneRows = 100_000
)

// errNotLoaded is wrapped by errors about rows that cannot become objects.
var errNotLoaded = errors.New("not loaded")

// handle handles a PageZone.
func (zr *zoneReads) handle(m *wire.Message, b *wire.PageZone, out *wire.Outbox) {
	s, old := zr.state, zr.open[keyOfRead(b)]
	switch {
	case b.Phase == wire.ZoneQueued:
		s.paging.lost(b.At, out)
		return
	case m.From == s.self && m.To[0].Kind != do.KindObject: // it has had that by the loopback
		return
	case !s.hasPlaces: // the order is repeated
		s.askSchema(out)
		return
	case old != nil && old.PageZone == *b && (len(old.asked) == 0 || old.until > zr.now):
		return
	}
	zr.cancel(old)
	zr.clock++
	r := &zoneRead{PageZone: *b, ordered: zr.clock}
	if b.Phase != wire.ZoneLoading {
		zr.unload(b, m.From, out)
	}
	if zr.open[keyOfRead(b)], zr.idle = r, append(zr.idle, r); b.Phase != wire.ZoneUnloading {
		zr.begin(r)
	}
}

// unload takes the objects of a zone out of memory, except for players who have just come. These wake it again.
func (zr *zoneReads) unload(b *wire.PageZone, from do.Channel, out *wire.Outbox) {
	s := zr.state
	var members []*object
	if f := zr.families[b.At.Parent]; f != nil && b.Whole {
		members = f.children()
	} else if p := zr.places[b.At]; p != nil {
		members = slices.Clone(p.ordered())
	}
	for _, o := range members {
		if zr.objects[o.id] == o && (!b.Whole || o.class.comesWithZone) && !s.autoDeletes.hasPlayer(o) {
			s.remove(o, from, removal{tellParent: true, unloaded: true, asleep: true}, out)
		}
	}
	if c := s.closures.byRoot[wire.MarkID(b.At.Parent, b.At.String())]; c != nil {
		for _, id := range c.ids {
			if zr.objects[id] != nil { // it has left the zone since it was closed
				s.closures.reborn(id)
			}
		}
	}
}

// begin begins to read all rows. The database does not know yet of some that have been unloaded there.
func (zr *zoneReads) begin(r *zoneRead) {
	s := zr.state
	where := wire.DBCondition{Field: decl.PlaceField, Is: wire.Prefix}
	place := r.At.Parent.String() + "/"
	switch {
	case r.At.IsZero():
		place = deleted
	case !r.Whole:
		where.Is, place = wire.Equal, r.At.String()
	}
	where.Value, r.again, r.rows = placePair(place).Value, false, 0
	for _, k := range s.classes {
		if !k.comesWithZone || r.At.IsZero() && k.number != s.markClass {
			continue
		}
		q := &wire.DBSelect{Class: k.number, Where: []wire.DBCondition{where}, Limit: pageRows}
		if where.Is == wire.Prefix {
			q.Order = []wire.DBOrder{{Field: decl.PlaceField}}
		}
		r.next = append(r.next, q)
	}
	r.planSurvey(s.markClass)
	for _, w := range slices.Collect(s.rows.goneBelow[parentIn(place)].All) {
		value, _ := w.unwritten(decl.PlaceField)
		if at := placeOf(value); at == place || (where.Is == wire.Prefix && strings.HasPrefix(at, place)) {
			r.waits = append(r.waits, w.id)
			s.rows.hurry(w)
		}
	}
}

// planSurvey keeps back the questions about the game's classes if there are many, since most of them have nothing in
// any one place. The question for the marks finds out which.
func (r *zoneRead) planSurvey(markClass uint32) {
	i := slices.IndexFunc(r.next, func(q *wire.DBSelect) bool { return q.Class == markClass })
	if i < 0 || len(r.next) <= fewClasses {
		return
	}

	marks := r.next[i]
	marks.Survey = true
	r.later = slices.Delete(r.next, i, i+1)
	r.next = []*wire.DBSelect{marks}
}

// surveyed plans the questions that were kept back, except those about vacant classes.
func (r *zoneRead) surveyed(vacant []uint32) {
	for _, q := range r.later {
		if !slices.Contains(vacant, q.Class) {
			r.next = append(r.next, q)
		}
	}
	r.later = nil
}

// cancel ends a read without an answer. It may be nil. The next step drops it from idle.
func (zr *zoneReads) cancel(r *zoneRead) {
	if r != nil {
		delete(zr.open, keyOfRead(&r.PageZone))
		for context := range r.asked {
			delete(zr.byContext, context)
		}
	}
}

// touch notes that the row of an object may have been written.
func (e *env) touch(id do.ID) {
	if zr := e.reading; len(zr.byContext) > 0 {
		zr.touched[id] = zr.clock
	}
}

// forget drops the rows that were touched before the oldest open question, once there are enough to be worth the search.
func (zr *zoneReads) forget() {
	if len(zr.touched) > 2*zr.kept+len(zr.byContext)+pageRows {
		oldest := zr.clock + 1
		for _, r := range zr.byContext {
			oldest = min(oldest, r.since)
		}
		maps.DeleteFunc(zr.touched, func(_ do.ID, at uint64) bool { return at < oldest })
		zr.kept = len(zr.touched)
	}
}

// settled reports whether nothing is under way about a row, or below its object.
func (zr *zoneReads) settled(id do.ID) bool {
	s := zr.state
	if zr.objects[id] != nil {
		z := s.paging.byParent[id][0]
		return z == nil || !z.Whole
	}
	return !s.restorer.comes(id) && s.rows.all[id] == nil && s.waits.lines[id] == nil && (s.paging.byID[id] == nil || !s.paging.byID[id].Whole)
}

// step lets each read go on that can, and reports whether one has ended.
func (zr *zoneReads) step(out *wire.Outbox) (ended bool) {
	s := zr.state
	if !zr.scanned && zr.now >= zr.scanAt && s.images.serves && !s.images.partial {
		if s.partitions == 0 {
			s.askSchema(out) // the answer says how many there are, and is asked for until it comes
		}
		zr.scanAt = zr.now + int64(zr.cfg.AnswerTimeout)
		zr.handle(&wire.Message{}, &wire.PageZone{Phase: wire.ZoneLoading}, out)
	}
	if len(zr.idle) < longIdle || zr.now >= zr.lookAt {
		zr.lookAt = zr.now + int64(len(zr.idle))*int64(20*time.Microsecond) // far longer than it takes
		ended = zr.goOn(out)
	}
	for ; len(zr.ready) > 0 && len(zr.byContext) < mostQuestions; zr.ready = zr.ready[1:] {
		if r := zr.ready[0]; zr.open[keyOfRead(&r.PageZone)] == r {
			zr.ask(r, out)
		}
	}
	return ended
}

// goOn takes the reads that wait for nothing out of idle, and reports whether one has ended.
func (zr *zoneReads) goOn(out *wire.Outbox) (ended bool) {
	zr.idle = slices.DeleteFunc(zr.idle, func(r *zoneRead) bool {
		if zr.open[keyOfRead(&r.PageZone)] != r {
			return true
		}
		for n := len(r.waits); n > 0 && zr.settled(r.waits[n-1]); n-- {
			r.waits = r.waits[:n-1]
		}
		if len(r.waits)+len(r.next) == 0 && r.again {
			zr.begin(r)
		}
		switch {
		case len(r.waits) > 0:
			return false
		case len(r.next) > 0:
			zr.ready = append(zr.ready, r)
			return true
		case r.At.IsZero():
			zr.scanned = true
		default:
			r.answer.Order, r.answer.At, r.answer.Partitions = r.Order, r.At, zr.cfg.Partitions
			if ended = true; !r.AI.IsZero() && zr.families[r.At.Parent] != nil && !zr.mine(r.At.Parent) { // behind the entries
				out.SendTo(r.AI, zr.self, &r.answer)
			} else if r.Order != 0 {
				zr.state.post.send(&r.answer, out, do.ObjectChannel(r.At.Parent))
			}
		}
		zr.cancel(r)
		return true
	})
	return ended
}

// ask asks for the next pages. The database role reads them in one transaction.
func (zr *zoneReads) ask(r *zoneRead, out *wire.Outbox) {
	zr.forget()
	zr.clock++
	r.asked, r.since, r.until = make(map[uint32]*wire.DBSelect), zr.clock, zr.now+int64(zr.cfg.AnswerTimeout)
	for _, q := range r.next {
		q.Context = zr.newContext()
		r.asked[q.Context], zr.byContext[q.Context] = q, r
		out.SendTo(database, zr.self, q)
	}
	r.next = nil
}

// refused ends the read of a question that has failed. Its order is repeated. The error is about a row that cannot be read.
func (zr *zoneReads) refused(b *wire.Failed) error {
	failed := zr.byContext[b.Context]
	zr.cancel(failed)
	if failed != nil && failed.At.IsZero() {
		zr.scanAt = zr.now + repeatOrder
	}
	if failed == nil || passes(b.Code) || zr.now < zr.quietUntil {
		return nil
	}
	zr.quietUntil = zr.now + int64(10*time.Second)
	return fmt.Errorf("stateserver: zone %s is %w: %s", failed.At, errNotLoaded, b.Text)
}

// found takes a page of rows. The error is about the first one that cannot be loaded; it stays in the database.
func (zr *zoneReads) found(b *wire.DBFound, out *wire.Outbox) (err error) {
	r := zr.byContext[b.Context]
	if r == nil {
		return nil
	}
	for i := range b.Objects {
		if b.Objects[i].Class == zr.state.markClass {
			r.margin = zoneMargin
		}
		if row := &b.Objects[i]; zr.mine(row.DO) {
			err = cmp.Or(err, zr.take(r, row, out))
		}
	}
	q := *r.asked[b.Context]
	if q.Survey {
		q.Survey = false
		r.surveyed(b.Vacant)
	}
	delete(zr.byContext, b.Context)
	if delete(r.asked, b.Context); len(r.asked) == 0 {
		i, _ := slices.BinarySearchFunc(zr.idle, r, func(a, b *zoneRead) int { return cmp.Compare(a.ordered, b.ordered) })
		zr.idle = slices.Insert(zr.idle, i, r)
	}
	switch r.rows += len(b.Objects); {
	case r.rows > mostZoneRows+r.margin && !r.Whole:
		r.next, r.again, r.answer.TooLarge = nil, false, true
		return fmt.Errorf("stateserver: zone %s is %w: it has more than %d persistent objects", r.At, errNotLoaded, mostZoneRows)
	case len(b.Objects) == pageRows:
		last := &b.Objects[pageRows-1]
		if q.After = last.DO; q.Order != nil {
			place, _ := last.Fields.Get(decl.PlaceField)
			q.Order = []wire.DBOrder{{Field: decl.PlaceField, Value: place}}
		}
		r.next = append(r.next, &q)
	}
	return err
}

// take activates or erases one row.
func (zr *zoneReads) take(r *zoneRead, row *wire.DBObject, out *wire.Outbox) error {
	s, k := zr.state, zr.state.class(row.Class)
	value, _ := row.Fields.Get(decl.PlaceField)
	touched := zr.touched[row.DO] >= r.since
	switch parent, err := do.ParseID(strings.TrimPrefix(placeOf(value), deleted)); {
	case r.At.IsZero() && err == nil && !touched && s.rows.all[row.DO] == nil:
		s.paging.sweep(parent, storedSweep(row.Fields))
		return nil
	case row.Class == s.markClass && !r.Whole && !r.At.IsZero() && (touched || s.waits.blockOf(row.DO) != nil):
		r.again = true // a reset may be removing the mark
		r.waits = append(r.waits, row.DO)
		return nil
	case row.Class == s.markClass && r.Phase == wire.ZoneLoading:
		r.answer.Generated = true
		return nil
	case zr.objects[row.DO] != nil:
		return nil
	case touched || !zr.settled(row.DO):
		r.again, r.waits = true, append(r.waits, row.DO)
		if w := s.rows.all[row.DO]; w != nil {
			s.rows.hurry(w)
		}
		return nil
	}
	if r.Phase == wire.ZoneSweeping {
		zr.sweepRow(r, k, row)
		return nil
	}
	_, parent := row.Fields.Get(decl.ParentField)
	at, err := do.ParseLocation(placeOf(value))
	if err != nil {
		return fmt.Errorf("stateserver: the row of %s %s is %w: %w", k.Name(), row.DO, errNotLoaded, err)
	}
	o, _, err := s.objectOf(k, row.DO, row.Row, row.Fields, fields.EmptyMap())
	if err != nil {
		return fmt.Errorf("stateserver: the row of %s %s is %w: %w", k.Name(), row.DO, errNotLoaded, err)
	}
	s.moves.walked = map[do.ID]do.Channel{at.Parent: r.AI}
	s.addObject(o, at, do.Channel{}, zr.self, out)
	if s.moves.walked = nil; parent {
		r.waits = append(r.waits, row.DO)
	}
	return nil
}
