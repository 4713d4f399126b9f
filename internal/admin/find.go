package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/watch"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/stateserver"
	"github.com/otpd/otpd/wire"
)

const (
	UsualPage = 100
	maxPage   = 1000
	// rowsPerRequest is the most rows that a search reads before it returns a page, however short.
	rowsPerRequest = 20_000
)

// search is one request for a page of objects. It goes through memory, and then through the table of each class, each by id.
// A search by location follows the index of decl.PlaceField instead.
type search struct {
	r *Request
	ObjectFilter
	memory, stored bool        // where it looks
	table          string      // the class whose table it has reached; empty: it is in memory
	reached        do.Location // that of the row After, in a search by location
	parts          bool        // it has reached findParts
	found          api.Found
}

// newSearch reads the parameters for paging. A cursor is TABLE:ID, or TABLE:ID:LOCATION. See also PartsMark.
func newSearch(r *Request) (q *search, err error) {
	q = &search{r: r, memory: true}
	if q.Limit, err = r.Int("limit", UsualPage, 1, api.MaxFound); err != nil || r.Param("after") == "" {
		return q, err
	}
	table, id, _ := strings.Cut(r.Param("after"), ":")
	id, at, _ := strings.Cut(id, ":")
	reached, bad := do.ParseLocation(cmp.Or(at, "none"))
	if q.After, err = do.ParseID(id); err != nil || bad != nil {
		return nil, CursorError()
	}
	q.table, q.parts = strings.CutPrefix(table, PartsMark)
	q.reached = reached
	return q, nil
}

// CursorError returns the error for a parameter after that no page has returned.
func CursorError() error {
	return Errorf(http.StatusBadRequest, "after is not the value of next from the page before")
}

func (s *Server) tree(r *Request) (any, error) {
	q, err := newSearch(r)
	if err != nil {
		return nil, err
	}
	if q.Parent = new(do.ID); r.Param("parent") != "" {
		if *q.Parent, err = r.ID("parent"); err != nil {
			return nil, err
		}
	}
	q.inMemory()
	if len(q.found.Objects) == 0 && !q.Parent.IsZero() {
		_, err = r.Read(*q.Parent)
	}
	return q.found, err
}

func (s *Server) find(r *Request) (any, error) {
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	q, err := newSearch(r)
	if err == nil {
		err = q.narrow(schema)
	}
	if err != nil {
		return nil, err
	}

	withValues := r.Param("values") == "true"
	if withValues {
		q.Limit = min(q.Limit, UsualPage)
	}
	err = q.fill(schema)
	if err == nil && withValues {
		err = q.addValues()
	}
	return q.found, err
}

// fill finds the objects of the page.
func (q *search) fill(schema *do.Schema) error {
	if id, err := ParseID(q.Name); err == nil {
		if found, err := q.byID(id); found || err != nil {
			return err
		}
	}
	if q.memory && q.table == "" {
		if q.inMemory(); q.found.Next != "" {
			return nil
		}
		q.After = do.ID{}
	}
	if !q.stored {
		return nil
	}
	err := q.inDatabase(schema)
	if err != nil && q.memory && ErrorOf(err).Status >= http.StatusInternalServerError && len(q.found.Objects) > 0 {
		q.found.Silent, err = append(q.found.Silent, api.Silent{Name: "database", Reason: err.Error()}), nil
	}
	return err
}

// narrow reads the parameters that say what is searched.
func (q *search) narrow(schema *do.Schema) error {
	r, in := q.r, q.r.Param("in")
	q.Name, q.Class, q.Field = strings.TrimSpace(r.Param("q")), r.Param("class"), r.Param("field")
	if q.memory, q.stored = in == "" || in == "memory", in == "" || in == "database"; !q.memory && !q.stored {
		return Errorf(http.StatusBadRequest, "in: %.60q is neither memory nor database", in)
	}
	if q.table != "" && schema.Class(q.table) == nil {
		return CursorError()
	}
	if text := r.Param("zone"); text != "" {
		parent, zone, err := ParseZone(text)
		if q.Parent, q.Zone = &parent, zone; err != nil {
			return err
		}
	}
	if q.Class == "" && schema.Class(q.Name) != nil {
		q.Class, q.Name = q.Name, ""
	}
	class := schema.Class(q.Class)
	switch {
	case q.Class != "" && class == nil:
		return Errorf(http.StatusBadRequest, "there is no class %.60q%s", q.Class, SimilarClass(schema, q.Class))
	case q.Field == "" && r.Param("value") != "", q.Field != "" && class == nil:
		return Errorf(http.StatusBadRequest, "a search by value needs a class and a field")
	case q.Field == "":
		return nil
	}
	f, err := FieldOf(class, q.Field)
	if err != nil {
		return err
	}
	q.Value, err = SoughtValue(r.Operator.Role, f, r.Param("value"))
	return err
}

// SoughtValue returns the canonical encoding of a value by which a role searches.
func SoughtValue(role api.Role, f *do.Field, text string) ([]byte, error) {
	if f.Kind != do.FieldState {
		return nil, FieldError(http.StatusBadRequest, f.Name, "%s has no value to search for", f.Name)
	}
	if hidden := Hides(role, f); hidden != "" { // a match would show the value
		return nil, FieldError(http.StatusForbidden, f.Name, "%s is %s, so you cannot search by it", f.Name, hidden)
	}
	value, err := ParseValue(f, api.JSONOf(text, f.Type.Kind() == fields.KindString))
	if err != nil {
		return nil, err
	}
	return f.Type.AppendCanonical(nil, value), nil
}

// byID finds the object with an id. The text of an id that no object has may still be a name.
func (q *search) byID(id do.ID) (found bool, err error) {
	o, err := q.r.Read(id)
	if IsNotFound(err) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	role, rest := q.r.Operator.Role, q.ObjectFilter
	rest.Name = ""
	k := rest.of(role, o.Class)
	if k.wanted && q.Covers(o.Location) && (q.Field == "" || q.has(k.field, o.Value(k.field))) &&
		(q.memory && o.Live || q.stored && o.HasRow) {
		q.found.Objects = []api.Listed{{ObjectRef: Ref(role, id, o.Class, o.Fields), Live: o.Live, Parent: o.Location.Parent, Zone: o.Location.Zone, Children: o.Children}}
	}
	return true, nil
}

func (q *search) inMemory() {
	one := q.ObjectFilter
	one.Limit++ // to know whether there are more
	answers, silent := scanQuestion.AskAll(q.r, one)
	var all []api.Listed
	for _, a := range answers {
		all = append(all, a.Value...)
	}
	if all = first(all, one.Limit); len(all) > q.Limit {
		all = all[:q.Limit]
		q.found.Next = ":" + all[q.Limit-1].ID.String()
	}
	q.found.Objects, q.found.Silent = all, silent
}

func (q *search) inDatabase(schema *do.Schema) error {
	classes, budget := schema.Classes(), rowsPerRequest
	if q.table != "" {
		classes = classes[schema.Class(q.table).Number():]
	}
	if q.parts && q.byNameAlone() {
		return q.findParts(classes)
	}
	for _, c := range classes {
		k := q.of(q.r.Operator.Role, c)
		for op, more := q.operation(c, k); more; {
			if budget <= 0 || len(q.found.Objects) == q.Limit {
				if q.found.Next = c.Name() + ":" + q.After.String(); !q.reached.IsZero() {
					q.found.Next += ":" + q.reached.String()
				}
				return nil
			}
			if op.After = q.After; q.Parent != nil { // the locations below one parent follow each other in the index, from zone 0
				from := cmp.Or(q.reached, do.Location{Parent: *q.Parent, Zone: *cmp.Or(q.Zone, new(do.Zone))})
				op.Order = &database.Order{Field: decl.PlaceField, Value: fields.AppendString(nil, from.String())}
			}
			page, err := q.r.Server.ReadRows(q.r.Context(), op)
			if err != nil {
				return err
			}
			budget -= len(page.Rows)
			page.Rows = slices.DeleteFunc(page.Rows, func(row database.Row) bool {
				return !q.Covers(wire.StoredAt(row.Fields)) // they are beyond it
			})
			more = !q.add(c, k, op, page.Rows) || len(page.Rows) == op.Limit
		}
		q.After, q.reached = do.ID{}, do.Location{}
	}
	if q.byNameAlone() {
		return q.findParts(schema.Classes())
	}
	return nil
}

// operation returns what reads the candidates in the table of a class. ok is false if it has none.
func (q *search) operation(c *do.Class, k classFilter) (op database.Op, ok bool) {
	place := c.Field(decl.PlaceField)
	if !k.wanted || IsMark(c) || !slices.ContainsFunc(persist.RowFields(c), inRow) ||
		q.Parent != nil && place == nil || q.Field != "" && !inRow(k.field) || q.Name != "" && !inRow(k.name) {
		return op, false
	}
	op = database.Op{Kind: database.OpList, Class: c, Limit: database.MaxPage}
	for _, f := range []*do.Field{k.field, k.name, place} {
		if inRow(f) && !slices.Contains(op.Want, f.Number) {
			op.Want = append(op.Want, f.Number)
		}
	}
	slices.Sort(op.Want)
	want, ok := op.Want, true
	switch {
	case q.Parent != nil:
		op.Limit = min(max(q.Limit, UsualPage), database.MaxPage) // the last page reaches beyond the location
	case q.Field != "" && hasIndex(k.field):
		op, ok = findOp(c, k.field, q.Value)
	case q.byNameAlone() && hasIndex(k.name):
		op, ok = findOp(c, k.name, fields.AppendString(nil, q.Name))
	case q.byNameAlone():
		if q.skips(c, k) {
			q.found.Skipped = append(q.found.Skipped, c.Name())
		}
		return op, false
	}
	op.Want = want
	return op, ok
}

// add adds the rows that pass the filter until the page is full, and reports whether it has seen all of them.
func (q *search) add(c *do.Class, k classFilter, op database.Op, rows []database.Row) (all bool) {
	// What the index has compared is not compared again, because it may ignore case.
	byIndex := func(f *do.Field, value []byte) bool { return op.Field == f.Number && bytes.Equal(op.Value, value) }
	named := q.nameTest()
	passed := map[do.ID]api.ObjectRef{}
	var ids []do.ID
	for _, row := range rows {
		ref := Ref(q.r.Operator.Role, row.ID, c, row.Fields)
		if q.Field != "" && !byIndex(k.field, q.Value) && !q.has(k.field, rowValue(row, k.field)) ||
			q.Name != "" && !named(k.name, ref.Name) {
			continue
		}
		passed[row.ID], ids = ref, append(ids, row.ID)
	}
	if len(ids) > 0 && q.memory && (q.Field == "" || k.field.Stored()) && (q.Name == "" || k.name.Stored()) {
		answers, _ := liveQuestion.AskAll(q.r, ids) // without an answer, an object is listed twice at worst
		for _, a := range answers {
			for _, id := range a.Value {
				delete(passed, id) // memory has the newer values, and was searched first
			}
		}
	}
	for _, row := range rows {
		at := wire.StoredAt(row.Fields)
		if ref, ok := passed[row.ID]; ok {
			if len(q.found.Objects) == q.Limit {
				return false
			}
			q.found.Objects = append(q.found.Objects, api.Listed{ObjectRef: ref, Parent: at.Parent, Zone: at.Zone})
		}
		if q.After = row.ID; q.Parent != nil {
			q.reached = at
		}
	}
	return true
}

// rowValue returns the value that a field would have if the row was loaded.
func rowValue(row database.Row, f *do.Field) []byte {
	value, ok := row.Fields.Get(f.Number)
	if !ok && f.Keywords.Has(fields.Required) {
		return f.Initial()
	}
	return value
}

// ObjectFilter says which objects a search wants. All that is set must hold.
type ObjectFilter struct {
	Class  string // or an heir
	Field  string
	Value  []byte   // of Field, canonical
	Name   string   // a part of the name
	Parent *do.ID   // zero for objects without one
	Zone   *do.Zone // of Parent
	After  do.ID
	Limit  int
}

// Covers reports whether objects at a location are wanted.
func (f *ObjectFilter) Covers(at do.Location) bool {
	return f.Parent == nil || at.Parent == *f.Parent && (f.Zone == nil || at.Zone == *f.Zone)
}

// nameTest returns what tells whether a name is wanted. One that an index takes for the text is, too.
func (f *ObjectFilter) nameTest() func(field *do.Field, name string) bool {
	part := PartOf(f.Name)
	return func(field *do.Field, name string) bool {
		return part.In(name) || (field.Keywords.Has(fields.NoLookalike) && sameKey(field, name, f.Name))
	}
}

// classFilter is a filter for the objects of one class.
type classFilter struct {
	wanted      bool
	field, name *do.Field
}

// of decides for each class, because an heir may redefine a field as private or secret.
func (f *ObjectFilter) of(role api.Role, c *do.Class) classFilter {
	k := classFilter{field: c.FieldByName(f.Field), name: NameField(role, c)}
	k.wanted = (f.Class == "" || slices.ContainsFunc(c.Ancestors(), func(a *do.Class) bool { return a.Name() == f.Class })) &&
		(f.Field == "" || k.field != nil && k.field.Kind == do.FieldState && Hides(role, k.field) == "") && (f.Name == "" || k.name != nil)
	return k
}

// has reports whether a value is the one that is searched.
func (f *ObjectFilter) has(field *do.Field, value []byte) bool {
	return value != nil && bytes.Equal(field.Type.AppendCanonical(nil, value), f.Value)
}

// scanQuestion asks for the first objects in memory that pass a filter, by id.
var scanQuestion = Question[ObjectFilter, []api.Listed]{Name: "objects"}

func (s *Server) scan(ctx context.Context, role api.Role, f ObjectFilter) ([]api.Listed, error) {
	var found []api.Listed
	var beyond do.ID // no id from here on is among the first; zero: not known yet
	classes, named := map[*do.Class]classFilter{}, f.nameTest()
	visit := func(st *stateserver.State, o stateserver.Object) {
		id, at := o.ID(), o.Location()
		if id.Compare(f.After) <= 0 || !beyond.IsZero() && id.Compare(beyond) >= 0 || !f.Covers(at) {
			return
		}
		k, known := classes[o.Class()]
		if !known {
			k = f.of(role, o.Class())
			classes[o.Class()] = k
		}
		if !k.wanted || f.Field != "" && !f.has(k.field, o.Value(k.field)) {
			return
		}
		var name []byte
		if value := o.Value(k.name); value != nil {
			name, _, _ = fields.ReadString(value) // it was checked
		}
		if f.Name != "" && !named(k.name, string(name)) {
			return
		}
		found = append(found, api.Listed{
			ObjectRef: api.ObjectRef{ID: id, Class: o.Class().Name(), Name: string(name)}, Live: true, Parent: at.Parent, Zone: at.Zone, Children: st.ChildCount(id),
		})
		if len(found) == 2*f.Limit {
			found = first(found, f.Limit)
			beyond = found[len(found)-1].ID
		}
	}
	objects := (*stateserver.State).Objects
	if f.Parent != nil && !f.Parent.IsZero() {
		objects = func(st *stateserver.State) iter.Seq[stateserver.Object] { return st.Children(*f.Parent) }
	}
	before := s.States()
	if _, err := watch.Scan(ctx, s.StateServers(), objects, visit); err != nil {
		return nil, err
	}
	if !slices.EqualFunc(before, s.States(), func(a, b State) bool { return a.Server == b.Server }) {
		return nil, errors.New("a shard has moved during the search")
	}
	return first(found, f.Limit), nil
}

// first returns the n objects with the lowest ids.
func first(all []api.Listed, n int) []api.Listed {
	slices.SortFunc(all, func(a, b api.Listed) int { return a.ID.Compare(b.ID) })
	all = slices.CompactFunc(all, func(a, b api.Listed) bool { return a.ID == b.ID }) // a shard that moves may be seen twice
	return all[:min(n, len(all))]
}

// liveQuestion asks which of some objects are in memory.
var liveQuestion = Question[[]do.ID, []do.ID]{Name: "live"}

func (s *Server) live(ctx context.Context, _ api.Role, ids []do.ID) (live []do.ID, err error) {
	for _, state := range s.States() {
		err := state.Inspect(ctx, func(st *stateserver.State) {
			for _, id := range ids {
				if _, ok := st.Object(id); ok {
					live = append(live, id)
				}
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return live, nil
}
