package stateserver

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Client agents decide who sees a hidden object, and keep nothing of one that nobody sees. A State helps them in three
// ways: it passes on new schemas, it publishes the entry again when more clients may see the object, and it orders the
// steps of a bundle so that they give nothing away.

// passOnSecrets sends an update of the schema to the agents if the game has secrets. The database does that too, but
// its message may come after the first value of a new hidden field. A State's first schema is no update: it may be a
// saved one, which the database no longer has.
func (ss *schemas) passOnSecrets(b *wire.SchemaRecord, out *wire.Outbox) {
	if ss.schemaVersion == 0 || !ss.schema.Marks().Any(fields.Hidden|fields.Watched) {
		return
	}

	record := *b
	record.Context = 0
	out.SendTo(do.Control(do.RoleClientAgent), ss.self, &record)
}

func isTrue(value []byte) bool {
	is, _, err := fields.ReadBool(value)
	return err == nil && is
}

// showAgain publishes the entry of an object that has stopped hiding, or has changed its party while it hides. set has
// the keywords of the fields that were set.
func (fs *fieldSets) showAgain(o *object, set fields.Keyword, out *wire.Outbox) {
	f := o.class.Marked(fields.Hidden)
	if f == nil || !o.entered || fs.leaving[o.id] {
		return
	}

	cause := fields.Hidden
	if isTrue(o.value(f.Slot)) {
		cause = fields.PartyID
	}
	if set.Has(cause) {
		fs.enter(o, out)
	}
}

// hiding is what the steps of a bundle do with the hidden field of one object.
type hiding struct {
	field  *do.Field
	shows  bool // a step leaves the object visible, so the order is the game's
	hidden bool // one of the steps that were reordered so far hides the object
}

// hideFirst returns the steps of a checked bundle in the order in which they are done. An object that the bundle hides
// does so before it is changed or moved, or the rogue who vanishes and leaps would show where to. Events before that
// are still heard. The caller has to reset fieldSets.leaving after the steps.
func (s *State) hideFirst(ops []wire.Op) []wire.Op {
	if len(ops) < 2 || s.schema == nil || !s.schema.Marks().Has(fields.Hidden) {
		return ops
	}
	classes, hidings := s.findHidings(ops)
	if len(hidings) == 0 {
		return ops
	}

	s.sets.leaving = map[do.ID]bool{}
	ordered := make([]wire.Op, 0, len(ops)+len(hidings))
	for _, op := range ops {
		h := hidings[op.DO]
		if o := s.objects[op.DO]; h != nil && o != nil && op.Kind == wire.OpMove && op.Location != o.location() {
			s.sets.leaving[op.DO] = true
		}

		if h == nil || h.shows || !changesObject(classes[op.DO], &op) {
			ordered = append(ordered, op)
		} else {
			ordered = h.appendStep(ordered, op)
		}
	}
	return ordered
}

// findHidings returns the classes of a bundle's objects in this State, and those whose hidden field it sets.
func (s *State) findHidings(ops []wire.Op) (map[do.ID]*class, map[do.ID]*hiding) {
	classes, hidings := map[do.ID]*class{}, map[do.ID]*hiding{}
	reborn := map[do.ID]bool{} // the steps so far have created them, although they exist
	for i := range ops {
		op := &ops[i]
		if op.Kind == wire.OpCreate && s.mine(op.DO) {
			classes[op.DO] = s.class(op.Class)
			if s.objects[op.DO] != nil {
				reborn[op.DO] = true
			}
			if h := hidings[op.DO]; h != nil {
				h.shows = true // the steps so far were about an earlier life
			}
		} else if o := s.objects[op.DO]; o != nil && classes[op.DO] == nil {
			classes[op.DO] = o.class
		}

		k := classes[op.DO]
		if k == nil || !k.Marks().Has(fields.Hidden) || (op.Kind != wire.OpSet && op.Kind != wire.OpUnset) {
			continue
		}
		f := k.Marked(fields.Hidden)
		value, ok := op.Fields.Get(f.Number)
		if !ok {
			continue
		}

		if hidings[op.DO] == nil {
			hidings[op.DO] = &hiding{field: f, shows: reborn[op.DO]}
		}
		if op.Kind == wire.OpUnset || !isTrue(value) {
			hidings[op.DO].shows = true
		}
	}
	return classes, hidings
}

// changesObject reports whether a step creates or moves its object, or changes a value of it.
func changesObject(k *class, op *wire.Op) bool {
	if op.Kind != wire.OpSet {
		return op.Kind == wire.OpCreate || op.Kind == wire.OpMove || (op.Kind == wire.OpUnset && !op.IsEjection())
	}
	return slices.ContainsFunc(slices.Collect(op.Fields.Numbers()), func(n fields.Number) bool {
		f := k.Field(n)
		return f != nil && f.HasValue()
	})
}

// appendStep appends a step that changes the object. The first one hides it, and the later ones no longer do.
func (h *hiding) appendStep(ordered []wire.Op, op wire.Op) []wire.Op {
	hide := fields.MapOf(fields.Pair{Number: h.field.Number, Value: fields.AppendBool(nil, true)})

	switch {
	case op.Kind == wire.OpCreate: // the set stays as well, since a transaction may have inserted the row already
		op.Fields = fields.Merge(op.Fields, hide)
		return append(ordered, op)
	case h.hidden && op.Kind == wire.OpSet:
		op.Fields = op.Fields.Filter(func(n fields.Number) bool { return n != h.field.Number })
		if op.Fields.Len() == 0 {
			return ordered
		}
	case h.hidden:
	case op.Kind == wire.OpSet:
		op.Fields = fields.Merge(op.Fields, hide)
	default:
		ordered = append(ordered, wire.Op{Kind: wire.OpSet, DO: op.DO, Fields: hide})
	}

	h.hidden = true
	return append(ordered, op)
}
