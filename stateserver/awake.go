package stateserver

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// awakeRows holds the zones of this State's rows that have a true awake field and are not in memory, as after a crash.
// Once such an object is loaded, the search of its zone finds it.
//
// The State scans for these rows when it starts or gets a new schema, and after it has written or unloaded one. So
// there is nothing to hand to a successor.
type awakeRows struct {
	*world
	schemas *schemas
	post    *loopback
	settled func(id do.ID) bool // reports whether the database has all changes of a row

	unloaded map[do.ID]do.Location // as the last scan has found them
	carriers map[do.ID]*carrier
	changed  map[do.ID]bool // rows that need another scan once they have settled
	scan     *awakeScan     // nil: none is under way
	scanAt   int64          // when the next one begins, or the present one counts as lost
	holdAt   int64
}

// awakeScan is one reading of all rows with a true awake field, a page at a time.
type awakeScan struct {
	pages []wire.DBSelect // the next one for each field. The first has been asked for
	found map[do.ID]do.Location
}

// carrier is a parent of such a row that is not in memory either: the ship that has a chunk loader on board.
type carrier struct {
	at        do.Location // zero: it is not known, or no zone loads the parent
	context   uint32      // of the question for its row
	askAt     int64
	heldUntil int64
}

const (
	// rescanEvery is the time between two scans that nothing has asked for. They find what was written by SQL.
	rescanEvery = int64(time.Minute)
	// recheckEvery is that time while rows wait to be loaded, which may be removed or moved meanwhile.
	recheckEvery = int64(10 * time.Second)
)

var encodedTrue = fields.AppendBool(nil, true)

// staysAwake reports whether the object has an awake field that is true.
func (o *object) staysAwake() bool {
	return slices.ContainsFunc(o.class.awake, func(slot int) bool { return bytes.Equal(o.value(slot), encodedTrue) })
}

// wanted reports whether there can be such rows.
func (ar *awakeRows) wanted() bool {
	return ar.schemas.hasPlaces && ar.schemas.schema.Marks().Has(fields.Awake)
}

// restart has the next Tick begin a new scan.
func (ar *awakeRows) restart() {
	ar.scan = nil
	ar.scanAt = 0
}

// removed is told of each object that leaves memory.
func (ar *awakeRows) removed(o *object) {
	if len(o.class.awake) == 0 {
		return
	}

	delete(ar.unloaded, o.id)
	if o.class.comesWithZone && o.row() != nil && o.staysAwake() {
		ar.changed[o.id] = true
	}
}

// wrote is told of values that are written to a row. A transaction does not name the row's class, so a field of
// another class with the same number may cause a scan for nothing.
func (ar *awakeRows) wrote(id do.ID, values fields.Map) {
	if !ar.wanted() || ar.objects[id] != nil || len(values) == 0 {
		return
	}

	for _, k := range ar.schemas.classes {
		for _, slot := range k.awake {
			if value, _ := values.Get(k.stored[slot].Number); bytes.Equal(value, encodedTrue) {
				ar.changed[id] = true
			}
		}
	}
}

// due returns when tick has something to do.
func (ar *awakeRows) due() int64 {
	if len(ar.unloaded)+len(ar.carriers)+len(ar.changed) > 0 {
		return min(ar.scanAt, ar.holdAt)
	}
	return ar.scanAt
}

// tick repeats the holds, and begins a scan if one is due.
func (ar *awakeRows) tick(out *wire.Outbox) {
	if !ar.wanted() || ar.now < ar.due() {
		return
	}

	if ar.now >= ar.holdAt {
		ar.holdAll(out)
	}

	for id := range ar.changed {
		if ar.objects[id] != nil {
			delete(ar.changed, id)
		} else if ar.scan == nil && ar.settled(id) {
			delete(ar.changed, id)
			ar.scanAt = 0
		}
	}
	if ar.now >= ar.scanAt {
		ar.beginScan(out)
	}
}

// holdAll holds the places of the rows and carriers that are still not in memory.
func (ar *awakeRows) holdAll(out *wire.Outbox) {
	ar.holdAt = ar.now + wire.HoldEvery
	maps.DeleteFunc(ar.unloaded, func(id do.ID, _ do.Location) bool { return ar.objects[id] != nil })
	maps.DeleteFunc(ar.carriers, func(id do.ID, c *carrier) bool {
		return ar.objects[id] != nil || c.heldUntil <= ar.now
	})

	places := slices.Collect(maps.Values(ar.unloaded))
	for _, c := range ar.carriers {
		places = append(places, c.at)
	}
	slices.SortFunc(places, do.Location.Compare)

	for _, at := range slices.Compact(places) {
		ar.hold(at, out)
	}
}

func (ar *awakeRows) hold(at do.Location, out *wire.Outbox) {
	if !at.IsZero() {
		b := &wire.HoldZones{Parent: at.Parent, Zones: []do.Zone{at.Zone}, Why: wire.ForKeyword}
		ar.post.send(b, out, do.ObjectChannel(at.Parent))
	}
}

// holdCarrier handles such a hold for a parent that is not in memory.
func (ar *awakeRows) holdCarrier(id do.ID, out *wire.Outbox) {
	if !ar.wanted() { // the hold is repeated
		return
	}

	c := ar.carriers[id]
	if c == nil {
		c = new(carrier)
		ar.carriers[id] = c
	}
	c.heldUntil = ar.now + 2*wire.HoldEvery

	if ar.now >= c.askAt {
		c.askAt = ar.now + recheckEvery
		c.context = ar.newContext()
		out.SendTo(database, ar.self, &wire.DBGet{Context: c.context, DO: id})
	}
}

func (ar *awakeRows) beginScan(out *wire.Outbox) {
	ar.scan = &awakeScan{found: make(map[do.ID]do.Location)}
	for _, k := range ar.schemas.classes {
		if !k.comesWithZone {
			continue
		}
		for _, slot := range k.awake {
			where := []wire.DBCondition{{Field: k.stored[slot].Number, Is: wire.Equal, Value: encodedTrue}}
			ar.scan.pages = append(ar.scan.pages, wire.DBSelect{Class: k.number, Where: where, Limit: pageRows})
		}
	}
	ar.continueScan(out)
}

// continueScan asks for the next page, or ends the scan.
func (ar *awakeRows) continueScan(out *wire.Outbox) {
	if pages := ar.scan.pages; len(pages) > 0 {
		ar.scanAt = ar.now + int64(ar.cfg.AnswerTimeout)
		pages[0].Context = ar.newContext()
		out.SendTo(database, ar.self, new(pages[0]))
		return
	}

	ar.unloaded = ar.scan.found
	ar.scan = nil
	ar.scanAt = ar.now + rescanEvery
	if len(ar.unloaded) > 0 {
		ar.scanAt = ar.now + recheckEvery
		ar.holdAll(out)
	}
}

// asked reports whether the scan waits for the answer with a context.
func (ar *awakeRows) asked(context uint32) bool {
	return ar.scan != nil && ar.scan.pages[0].Context == context
}

// found takes a page of the scan.
func (ar *awakeRows) found(b *wire.DBFound, out *wire.Outbox) {
	for i := range b.Objects {
		switch row := &b.Objects[i]; {
		case !ar.mine(row.DO) || ar.objects[row.DO] != nil:
		case ar.settled(row.DO):
			ar.scan.found[row.DO] = wire.StoredAt(row.Fields)
		default:
			ar.changed[row.DO] = true
		}
	}

	if len(b.Objects) == pageRows {
		ar.scan.pages[0].After = b.Objects[pageRows-1].DO
	} else {
		ar.scan.pages = ar.scan.pages[1:]
	}
	ar.continueScan(out)
}

// databaseAnswered takes the row of a carrier, or the failure of the scan. It reports whether the answer was either.
func (ar *awakeRows) databaseAnswered(body wire.Body, out *wire.Outbox) bool {
	switch b := body.(type) {
	case *wire.DBObject:
		c := ar.carriers[b.DO]
		if c == nil || c.context != b.Context {
			return false
		}
		if k := ar.schemas.class(b.Class); k != nil && k.comesWithZone {
			c.at = wire.StoredAt(b.Fields)
			ar.hold(c.at, out)
		}
		return true

	case *wire.Failed:
		if b.Of == wire.TypeDBSelect && ar.asked(b.Context) {
			ar.scan = nil
			ar.scanAt = ar.now + repeatOrder
			return true
		}
	}
	return false
}
