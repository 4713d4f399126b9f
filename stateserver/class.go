package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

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

	retires   bool // it has a retired field
	watchable bool // some class of the schema has a field with the keyword watch
}

// storedField is a stored field with what is needed for each object and entry.
type storedField struct {
	*do.Field
	key   []byte // its number as encoded in a fields.Map
	unset []byte // the value of an unset field: the initial value if it is required, else nil
}

func newClass(c *do.Class) *class {
	k := &class{Class: c, number: c.Number(), retires: slices.ContainsFunc(c.Stored(), (*do.Field).Retired)}
	for slot, f := range c.Stored() {
		sf := storedField{Field: f, key: fields.AppendUint(nil, uint64(f.Number))}
		if f.Keywords.Has(fields.Required) {
			sf.unset = f.Initial()
		}
		k.stored = append(k.stored, sf)
		if f.Keywords.Has(fields.Latest) {
			k.latest = append(k.latest, slot)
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
	n, size := 0, 0
	for _, slot := range slots {
		if v := o.value(slot); len(v) > 0 {
			n, size = n+1, size+len(v)+len(o.class.stored[slot].key)
		}
	}
	dst = slices.Grow(dst, size+mapHeader)
	dst = fields.AppendMapHeader(dst, n)
	for _, slot := range slots {
		if v := o.value(slot); len(v) > 0 {
			dst = append(append(dst, o.class.stored[slot].key...), v...)
		}
	}
	return dst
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
	schema = schema.Enforced()
	ss.schema = schema
	ss.classes = make([]*class, len(schema.Classes()))
	for i, c := range schema.Classes() {
		ss.classes[i] = newClass(c)
		ss.classes[i].watchable = schema.Marks().Has(fields.Watch)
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
