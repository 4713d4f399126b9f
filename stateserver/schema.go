package stateserver

import (
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/wire"
)

// schemas has the classes of the current schema. If an object has an unknown class, it asks for a newer schema and lets the
// message wait.
type schemas struct {
	*env
	state *State // handles the messages that waited

	schema        *do.Schema // nil until there is one
	schemaVersion uint32
	classes       []*class // by number
	hasPlaces     bool     // the schema has persistent or paged classes, and there is a database
	markClass     uint32   // the number of decl.PlaceMark, if the schema has it
	partitions    int      // of the cluster, with partition 0; 0 until a schema record has told
	asked         uint32   // context of the SchemaGet on its way, 0: none
	askedAt       int64
	forSchema     []*block
	last          bool // a message is handled again after the newest schema came: an unknown class is an error now
}

// schemaRetry is the time after which an unanswered request for the schema is repeated.
const schemaRetry = int64(time.Second)

// askSchema asks the database for the schema. Only the answer to the newest request counts.
func (ss *schemas) askSchema(out *wire.Outbox) {
	if ss.cfg.NoDatabase {
		return
	}
	ss.asked, ss.askedAt = ss.newContext(), ss.now
	out.SendTo(database, ss.self, &wire.SchemaGet{Context: ss.asked})
}

// unknownClass lets a message wait for a schema with its class. It is refused if the schema that was requested after its arrival
// does not have the class either.
func (ss *schemas) unknownClass(m *wire.Message, class uint32, r request, out *wire.Outbox) error {
	if ss.last || ss.cfg.NoDatabase {
		return ss.fail(r, ss.noClass(), "", out)
	}
	ss.askSchema(out)
	p := &block{ids: concerns(m)}
	ss.state.waits.blockFor(p, m)
	ss.awaitSchema(p, class)
	return nil
}

// awaitSchema blocks p until a schema has the class, or the current request for it is answered.
func (ss *schemas) awaitSchema(p *block, class uint32) {
	p.until, p.class, p.needs = untilSchema, class, ss.asked
	ss.forSchema = append(ss.forSchema, p)
}

// noClass returns the code for an unknown class.
func (ss *schemas) noClass() wire.Code {
	if ss.schema == nil {
		return wire.CodeNotReady
	}
	return wire.CodeNoClass
}

// schemaRecord handles a schema, requested or announced, and continues with the messages that waited for one.
func (ss *schemas) schemaRecord(b *wire.SchemaRecord, out *wire.Outbox) error {
	ss.partitions = int(b.Partitions) + 1
	err := ss.newSchema(b, out)
	if b.Context != 0 && b.Context == ss.asked {
		ss.asked = 0
	}
	waiting := ss.forSchema
	ss.forSchema = nil
	for _, p := range waiting {
		ss.last = b.Context >= p.needs
		if ss.class(p.class) == nil && !ss.last {
			ss.forSchema = append(ss.forSchema, p)
			continue
		}
		if p.inactive != nil {
			p.inactive.resume(out)
		} else {
			ss.createAgain(p, out)
		}
		ss.last = false
	}
	return err
}

// createAgain handles a Create again that waited for its class, unless its AI is gone (see refuseCreations).
func (ss *schemas) createAgain(p *block, out *wire.Outbox) {
	if !slices.Contains(ss.state.waits.lines[p.ids[0]].queue, p.served) {
		ss.state.release(p)
		return
	}
	ss.state.waits.remove(p.served)
	ss.state.release(p)
	_ = ss.state.dispatch(&p.served.Message, out)
}

// newSchema applies a schema record if it is newer than the current one.
func (ss *schemas) newSchema(b *wire.SchemaRecord, out *wire.Outbox) error {
	if b.Version <= ss.schemaVersion {
		return nil
	}
	schema, err := do.ParseSchema(b.Text)
	if err != nil {
		return fmt.Errorf("stateserver: schema version %d: %w", b.Version, err)
	}
	if ss.schema != nil {
		if fit, why := evolve.Compare(ss.schema, schema); fit == evolve.Incompatible {
			return fmt.Errorf("stateserver: schema version %d: %w: %s", b.Version, do.ErrIncompatible, why)
		}
		if slices.ContainsFunc(ss.classes, func(k *class) bool { return !covers(schema.ByNumber(k.number), k.Class) }) {
			return fmt.Errorf("stateserver: schema version %d lacks what living objects have: %w", b.Version, do.ErrIncompatible)
		}
	}
	before := ss.classes
	ss.learn(schema)
	ss.passOnSecrets(b, out)
	ss.schemaVersion = b.Version
	ss.state.awakeRows.restart()
	ss.state.revivals.begin(before, out)
	ss.state.grids.reviewAll()
	return nil
}

// covers reports whether the objects of a class are valid in its next version, which may be nil.
func covers(next, c *do.Class) bool {
	return next != nil && next.Name() == c.Name() && !slices.ContainsFunc(c.Fields(), func(f *do.Field) bool {
		g := next.Field(f.Number)
		return !next.Declares(f.Number) || g != nil && !g.Type.Includes(f.Type)
	})
}

// audience is a kind of recipient that entries are made for.
type audience uint8

const (
	viewers audience = iota
	ownerView
	aiView
	audiences
)

// relations are the relations of each audience to the object.
var relations = [audiences]fields.Relation{viewers: fields.Views, ownerView: fields.Owns, aiView: fields.Runs}

// class is a class of the schema with what a State looks up often. It is immutable.
type class struct {
	*do.Class
	number uint32
	stored []storedField    // by slot
	seen   [audiences][]int // the slots that an audience may see, in the order of field numbers
	latest []int            // the slots of latest fields
	awake  []int            // those of awake fields

	lendable *do.Field // the field that an AI can borrow; may be nil

	persistent, comesWithZone bool
	takesRequests             bool // its AI handles calls, events or reviews
	retires                   bool // it has a retired field
	hasLedger                 bool // it has a field with the keyword ledger
	watchable                 bool // some class of the schema has a field with the keyword watch or hidden
	amongHidden               bool // some class of the schema has a field with the keyword hidden
}

// storedField is a stored field with what is needed for each object and entry.
type storedField struct {
	*do.Field
	key   []byte // its number as encoded in a fields.Map
	unset []byte // the value of an unset field: the initial value if it is required, else nil
}

func newClass(c *do.Class) *class {
	k := &class{Class: c, number: c.Number(), retires: slices.ContainsFunc(c.Stored(), evolve.Retired)}
	k.persistent, k.comesWithZone = c.Traits().Persistent, persist.ComesWithZone(c)
	k.takesRequests = takesRequests(c)
	k.hasLedger = len(persist.Ledger(c)) > 0
	for slot, f := range c.Stored() {
		sf := storedField{Field: f, key: fields.AppendUint(nil, uint64(f.Number))}
		if f.Keywords.Has(fields.Required) {
			sf.unset = f.Initial()
		}
		k.stored = append(k.stored, sf)
		if f.Keywords.Has(fields.Latest) {
			k.latest = append(k.latest, slot)
		}
		if f.Keywords.Has(fields.Awake) {
			k.awake = append(k.awake, slot)
		}
		for a := range audiences {
			if f.Keywords.ShownTo(relations[a]) {
				k.seen[a] = append(k.seen[a], slot)
			}
		}
	}
	return k
}

// appendFields appends a fields.Map with the slots that have a value.
func (o *object) appendFields(dst []byte, slots []int) []byte {
	n, size := o.measureFields(slots)
	dst = slices.Grow(dst, size+mapHeader)
	dst = fields.AppendMapHeader(dst, n)
	for _, slot := range slots {
		if v := o.value(slot); len(v) > 0 {
			dst = append(append(dst, o.class.stored[slot].key...), v...)
		}
	}
	return dst
}

// measureFields returns how many of the slots have values, and the bytes of these with their numbers.
func (o *object) measureFields(slots []int) (n, size int) {
	for _, slot := range slots {
		if v := o.value(slot); len(v) > 0 {
			n, size = n+1, size+len(v)+len(o.class.stored[slot].key)
		}
	}
	return n, size
}

// mapHeader is the largest size of the header of a fields.Map.
const mapHeader = 5

// class returns the class with this number, or nil if the State's schema does not have it.
func (ss *schemas) class(number uint32) *class {
	if uint64(number) >= uint64(len(ss.classes)) {
		return nil
	}
	return ss.classes[number]
}

// isA reports whether the class with the number is kind, or inherits from it.
func (ss *schemas) isA(number uint32, kind *do.Class) bool {
	k := ss.class(number)
	return k != nil && kind != nil && k.IsA(kind)
}

// learn replaces the schema. Objects keep their values. Fields that were added to their classes are unset, and required ones have
// their initial value.
func (ss *schemas) learn(schema *do.Schema) {
	schema = evolve.Enforced(schema)
	ss.schema = schema
	ss.causes.wanted = persist.HasLedger(schema)
	if mark := schema.Class(decl.PlaceMark); mark != nil && !ss.cfg.NoDatabase {
		ss.markClass, ss.hasPlaces = mark.Number(), true
	}
	ss.classes = make([]*class, len(schema.Classes()))
	for i, c := range schema.Classes() {
		ss.classes[i] = newClass(c)
		ss.classes[i].watchable = schema.Marks().Any(fields.Watch | fields.Hidden)
		ss.classes[i].amongHidden = schema.Marks().Has(fields.Hidden)
		ss.classes[i].lendable = bypass.Field(c)
	}
	for _, o := range ss.state.objects {
		// Nothing here reaches the outbox, so the order of the map does not matter.
		o.become(ss.classes[o.class.number])
	}
}

// become changes the class of an object to a newer version. Slots may have moved: a field that was added to an ancestor has a
// smaller number than the fields of the class itself.
func (o *object) become(k *class) {
	old := o.class
	if len(o.values) == 0 {
		o.class = k
		return
	}
	values := make([][]byte, len(k.stored))
	for slot := range old.stored {
		f := k.Field(old.stored[slot].Number)
		if f != nil && f.Stored() && o.isSet(slot) {
			values[f.Slot] = o.value(slot)
		}
	}
	packed := packValues(values)
	o.class, o.values = k, packed
}
