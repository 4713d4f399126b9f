package admin

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/stateserver"
)

// filter says which objects a search wants. All that is set must hold.
type filter struct {
	Class  string // or an heir
	Field  string
	Value  []byte // of Field, canonical
	Name   string // in memory a part of the name, in any case
	Parent *do.ID // zero for objects without one
	After  do.ID
	Limit  int
}

// classFilter is a filter for the objects of one class.
type classFilter struct {
	wanted      bool
	field, name *do.Field
}

// of decides for each class, because an heir may redefine a field as private or secret.
func (f *filter) of(role api.Role, c *do.Class) classFilter {
	k := classFilter{field: c.FieldByName(f.Field), name: NameField(role, c)}
	k.wanted = (f.Class == "" || slices.ContainsFunc(c.Ancestors(), func(a *do.Class) bool { return a.Name() == f.Class })) &&
		(f.Field == "" || k.field != nil && k.field.Kind == do.FieldState && Hides(role, k.field) == "") && (f.Name == "" || k.name != nil)
	return k
}

// has reports whether a value is the one that is searched.
func (f *filter) has(field *do.Field, value []byte) bool {
	return value != nil && bytes.Equal(field.Type.AppendCanonical(nil, value), f.Value)
}

// scanQuestion asks for the first objects in memory that pass a filter, by id.
var scanQuestion = Question[filter, []api.Listed]{"objects", (*Server).scan}

func (s *Server) scan(ctx context.Context, role api.Role, f filter) ([]api.Listed, error) {
	var found []api.Listed
	var beyond do.ID // no id from here on is among the first; zero: not known yet
	classes, part := map[*do.Class]classFilter{}, bytes.ToLower([]byte(f.Name))
	visit := func(st *stateserver.State, o stateserver.Object) {
		id, at := o.ID(), o.Location()
		if id.Compare(f.After) <= 0 || !beyond.IsZero() && id.Compare(beyond) >= 0 || f.Parent != nil && at.Parent != *f.Parent {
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
		if len(part) > 0 && !bytes.Contains(bytes.ToLower(name), part) {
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
	if _, err := s.watching.Scan(ctx, objects, visit); err != nil {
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
var liveQuestion = Question[[]do.ID, []do.ID]{"live", (*Server).live}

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
