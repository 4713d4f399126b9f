package database

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// findLimit is the default limit of a find or list.
const findLimit = 100

// come makes a request of a message. It refuses the message if no request can be served now.
func (s *State) come(m *wire.Message, id do.ID, out *wire.Outbox) (*request, error) {
	s.counters.Requests++
	r := &request{Asker: askerOf(m, id), at: s.now, class: wire.AnyClass}
	r.op.ID = id
	switch {
	case s.away:
		return nil, s.fail(r, wire.CodeAway, "", out)
	case s.schema == nil:
		return nil, s.fail(r, wire.CodeNotReady, "there is no schema", out)
	case len(s.queue.waiting) >= s.cfg.Waiting:
		return nil, s.fail(r, wire.CodeOverload, fmt.Sprintf("too many requests wait for the database: the limit is %d", s.cfg.Waiting), out)
	}
	return r, nil
}

// create stores a new object: the given db fields, and declared defaults for the others. Fields without one stay absent (rules
// 140, 141).
func (s *State) create(m *wire.Message, b *wire.DBCreate, out *wire.Outbox) error {
	r, err := s.come(m, b.DO, out)
	if err != nil {
		return err
	}
	class := s.schema.ByNumber(b.Class)
	switch {
	case class == nil:
		return s.fail(r, wire.CodeNoClass, "", out)
	case b.DO.IsZero():
		return s.fail(r, wire.CodeMalformed, "no id", out)
	case !stores(class):
		return s.fail(r, wire.CodeNoClass, class.Name()+" has no db field", out)
	}
	values, code, text := stored(class, b.Fields)
	if code != wire.CodeOK {
		return s.fail(r, code, text, out)
	}
	r.class = b.Class
	r.op.Kind, r.op.Fields = OpCreate, fields.Merge(defaults(class), values)
	r.notes = s.completeNotes(r, b.Notes)
	s.queue.add(r)
	return nil
}

// get reads fields of an object. Absent fields, and those that the class does not have, are left out (rule 142).
func (s *State) get(m *wire.Message, b *wire.DBGet, out *wire.Outbox) error {
	r, err := s.come(m, b.DO, out)
	if err != nil {
		return err
	}
	r.op.Kind, r.op.Want, r.op.All = OpGet, b.Fields, len(b.Fields) == 0
	s.queue.add(r)
	return nil
}

// set writes fields under conditions. The class is known only from the row. If the request removes a field, the class is looked
// up first, because the declared default must be known (rule 145). Otherwise the backend gets the set as it is, and again without
// the fields that are not stored if there were any.
func (s *State) set(m *wire.Message, b *wire.DBSet, out *wire.Outbox) error {
	r, err := s.come(m, b.DO, out)
	if err != nil {
		return err
	}
	if text := malformed(b); text != "" {
		return s.fail(r, wire.CodeMalformed, text, out)
	}
	r.set = b
	r.notes = s.completeNotes(r, b.Notes)
	if len(b.Delete) > 0 || b.Fields.Len() == 0 {
		r.ask()
	} else {
		r.op = Op{Kind: OpSet, ID: b.DO, Epoch: b.Epoch, Expect: b.Row, Fields: b.Fields, Equals: b.Expect, Empty: b.Absent}
	}
	s.queue.add(r)
	return nil
}

// malformed returns what is wrong with a set regardless of the class, or "".
func malformed(b *wire.DBSet) string {
	for _, m := range []fields.Map{b.Fields, b.Expect} {
		it := m.Iter()
		for it.Next() {
		}
		if err := it.Err(); err != nil {
			return err.Error()
		}
	}
	for _, n := range b.Delete {
		if _, both := b.Fields.Get(n); both {
			return "field " + n.String() + " is both set and deleted"
		}
	}
	return ""
}

// ask makes the request a question for the class of its object.
func (r *request) ask() {
	r.asks = true
	r.op = Op{Kind: OpGet, ID: r.DO}
}

// understand makes the operation of a set for an object of the class.
func (r *request) understand(class *do.Class) (code wire.Code, text string) {
	b := r.set
	for _, n := range b.Absent {
		if f := class.Field(n); f == nil || !f.Keywords.Has(fields.DB) {
			return wire.CodeNoField, n.String()
		}
	}
	for it := b.Expect.Iter(); it.Next(); {
		if f := class.Field(it.Number()); f == nil || !f.Keywords.Has(fields.DB) {
			return wire.CodeNoField, it.Number().String()
		}
	}
	values, code, text := stored(class, b.Fields)
	if code != wire.CodeOK {
		return code, text
	}
	values, unset, code, text := removed(class, values, b.Delete)
	if code != wire.CodeOK {
		return code, text
	}
	r.asks, r.understood = false, true
	r.op = Op{Kind: OpSet, ID: b.DO, Epoch: b.Epoch, Expect: b.Row, Fields: values, Unset: unset, Equals: b.Expect, Empty: b.Absent}
	if values.Len()+len(unset)+b.Expect.Len()+len(b.Absent) == 0 && b.Row == 0 {
		// There is nothing to write and nothing to compare, so only check that the object exists.
		r.op = Op{Kind: OpGet, ID: b.DO}
	}
	return wire.CodeOK, ""
}

// remove deletes an object's row (rule 79).
func (s *State) remove(m *wire.Message, b *wire.DBDelete, out *wire.Outbox) error {
	r, err := s.come(m, b.DO, out)
	if err != nil {
		return err
	}
	r.op.Kind, r.op.Epoch = OpDelete, b.Epoch
	r.notes = s.completeNotes(r, b.Notes)
	s.queue.add(r)
	return nil
}

// find lists the objects of exactly one class by the value of an indexed field.
func (s *State) find(m *wire.Message, b *wire.DBFind, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	class := s.schema.ByNumber(b.Class)
	if class == nil {
		return s.fail(r, wire.CodeNoClass, "", out)
	}
	f, code, text := indexed(class, b.Field)
	if code != wire.CodeOK {
		return s.fail(r, code, text, out)
	}
	if err := soughtCheck(f)(b.Value); err != nil {
		return s.fail(r, wire.ValueCode(err), f.Name+": "+err.Error(), out)
	}
	order, code, text := orderOf(class, b.Order)
	if code != wire.CodeOK {
		return s.fail(r, code, text, out)
	}
	if f.Type.HoldsNUL(b.Value) { // no row has one, and backends refuse it
		out.SendTo(r.From, service, &wire.DBFound{Context: r.Context})
		return nil
	}
	r.class = b.Class
	r.op = Op{Kind: OpFind, Field: b.Field, Value: b.Value, Limit: pageOf(b.Limit), After: b.After, All: true, Order: order}
	r.expensive = expensive(class, &r.op)
	s.queue.add(r)
	return nil
}

// orderOf checks the order of a find or list.
func orderOf(class *do.Class, list []wire.DBOrder) (o *Order, code wire.Code, text string) {
	switch {
	case len(list) == 0:
		return nil, wire.CodeOK, ""
	case len(list) > 2:
		return nil, wire.CodeMalformed, "an order by more than two fields"
	case len(list) == 2 && list[0].Field == list[1].Field:
		return nil, wire.CodeMalformed, "an order by the same field twice"
	case len(list) == 2 && (list[0].Value == nil) != (list[1].Value == nil):
		return nil, wire.CodeMalformed, "the previous page ends with only one of the order's two values"
	}
	b := &list[0]
	f, code, text := indexed(class, b.Field)
	if code != wire.CodeOK {
		return nil, code, text
	}
	if b.Value != nil {
		if err := f.Check(b.Value); err != nil {
			return nil, wire.ValueCode(err), f.Name + ": " + err.Error()
		}
	}
	then, code, text := orderOf(class, list[1:])
	return &Order{Field: b.Field, Desc: b.Desc, Value: b.Value, Then: then}, code, text
}

// list lists the objects of exactly one class.
func (s *State) list(m *wire.Message, b *wire.DBList, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	class := s.schema.ByNumber(b.Class)
	switch {
	case class == nil:
		return s.fail(r, wire.CodeNoClass, "", out)
	case !stores(class):
		return s.fail(r, wire.CodeNoClass, class.Name()+" has no db field", out)
	}
	order, code, text := orderOf(class, b.Order)
	if code != wire.CodeOK {
		return s.fail(r, code, text, out)
	}
	r.class = b.Class
	r.op = Op{Kind: OpList, Limit: pageOf(b.Limit), After: b.After, All: true, Order: order}
	r.expensive = expensive(class, &r.op)
	s.queue.add(r)
	return nil
}

// pageOf returns the page size for a requested limit.
func pageOf(limit uint32) int {
	if limit == 0 {
		return findLimit
	}
	return int(min(limit, MaxPage))
}

// CheckParts checks a transaction or group. Backends call it before anything else.
func CheckParts(op *Op) error {
	what, n := "a group", len(op.Parts)
	if op.Kind == OpTransact {
		what = "a transaction"
		if op.ID.IsZero() {
			return fmt.Errorf("%w: a transaction without id", ErrValue)
		}
	}
	if n == 0 {
		return fmt.Errorf("%w: %s of no objects", ErrValue, what)
	}
	named := make(map[do.ID]bool, len(op.Parts))
	for i := range op.Parts {
		p := &op.Parts[i]
		if p.Kind != OpCreate && p.Kind != OpSet && p.Kind != OpDelete {
			return fmt.Errorf("%w: a %s in %s", ErrValue, p.Kind, what)
		}
		if named[p.ID] {
			return fmt.Errorf("%w: %s twice in %s", ErrValue, p.ID, what)
		}
		named[p.ID] = true
	}
	return nil
}

// stores reports whether a class has a field that is stored.
func stores(class *do.Class) bool {
	return slices.ContainsFunc(persist.RowFields(class), isStored)
}

// isStored reports whether a field is stored. Only db matters: required has no meaning here (rule 140).
func isStored(f *do.Field) bool {
	return f.Kind == do.FieldState && f.Keywords.Has(fields.DB)
}

// stored checks the values for an object of the class and returns those that are stored. Others are left out without an error
// (rule 141). A molecular field is stored as its parts (rule 127).
func stored(class *do.Class, m fields.Map) (values fields.Map, code wire.Code, text string) {
	it, asItIs := m.Iter(), m.Len() > 0
	for it.Next() {
		f := class.Field(it.Number())
		if f == nil {
			return nil, wire.CodeNoField, it.Number().String()
		}
		if err := f.Check(it.Value()); err != nil {
			return nil, wire.ValueCode(err), f.Name + ": " + err.Error()
		}
		asItIs = asItIs && isStored(f)
	}
	if err := it.Err(); err != nil {
		return nil, wire.CodeMalformed, err.Error()
	}
	if asItIs { // as all that States write
		return m, wire.CodeOK, ""
	}
	var pairs []fields.Pair
	for it := m.Iter(); it.Next(); {
		pairs = appendStored(pairs, class.Field(it.Number()), it.Value())
	}
	return fields.MapOf(pairs...), wire.CodeOK, ""
}

// appendStored appends the stored parts of a checked value.
func appendStored(pairs []fields.Pair, f *do.Field, value []byte) []fields.Pair {
	if f.Kind == do.FieldMolecular {
		// Split cannot fail: the value was checked.
		_ = f.Split(value, func(part *do.Field, v []byte) { pairs = appendStored(pairs, part, v) })
		return pairs
	}
	if isStored(f) {
		pairs = append(pairs, fields.Pair{Number: f.Number, Value: value})
	}
	return pairs
}

// defaults returns the declared defaults of the stored fields of a class. A field without one stays absent (rule 141).
func defaults(class *do.Class) fields.Map {
	var pairs []fields.Pair
	for _, f := range persist.RowFields(class) {
		if isStored(f) && f.Default != nil {
			pairs = append(pairs, fields.Pair{Number: f.Number, Value: f.Default})
		}
	}
	return fields.MapOf(pairs...)
}

// removed adds what the removal of fields writes: the declared default of a field, or nothing, so that it becomes absent (rule
// 145). Fields that are not stored are ignored.
func removed(class *do.Class, values fields.Map, numbers []fields.Number) (all fields.Map, unset []fields.Number, code wire.Code, text string) {
	if len(numbers) == 0 {
		return values, nil, wire.CodeOK, ""
	}
	var pairs []fields.Pair
	for _, n := range numbers {
		f := class.Field(n)
		switch {
		case f == nil:
			return nil, nil, wire.CodeNoField, n.String()
		case !isStored(f):
		case f.Default != nil:
			pairs = append(pairs, fields.Pair{Number: n, Value: f.Default})
		default:
			unset = append(unset, n)
		}
	}
	slices.Sort(unset)
	return fields.Merge(fields.MapOf(pairs...), values), slices.Compact(unset), wire.CodeOK, ""
}

// CheckNames refuses names of classes and fields that one of the databases could not keep, so that a game can move from one to the
// other. SQLite ignores case in names, and both reserve some. evolve.NewSchema has checked that the fields of a class
// differ by more than case.
func CheckNames(s *do.Schema) error {
	tables := map[string]string{}
	for _, class := range s.Classes() {
		if !stores(class) {
			continue
		}
		folded := strings.ToLower(class.Name())
		if other, taken := tables[folded]; taken {
			return fmt.Errorf("%w: classes %s and %s differ by case only", ErrSchema, other, class)
		}
		tables[folded] = class.Name()
		if strings.HasPrefix(folded, "sqlite_") {
			return fmt.Errorf("%w: class %s: names with sqlite_ are SQLite's own", ErrSchema, class)
		}
		for _, f := range persist.RowFields(class) {
			if isStored(f) && strings.Contains(systemColumns, " "+strings.ToLower(f.Name)+" ") {
				return fmt.Errorf("%w: field %s has the name of a system column of PostgreSQL", ErrSchema, f)
			}
		}
	}
	return nil
}

// systemColumns are the columns that every table of PostgreSQL has.
const systemColumns = " ctid xmin cmin xmax cmax tableoid "
