package aicore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/wire"
)

// AdviseOfQuery gives advice if a query of a class lacks an index over two fields. It goes by the form of the query,
// because the tables of a developer are too small to show what that costs.
func (s *State) AdviseOfQuery(class *do.Class, request wire.Body) {
	q, ok := formOf(class, request)
	if !ok {
		return
	}

	first, second := q.missingIndex()
	if first == nil {
		return
	}

	s.Advise(fmt.Sprintf("no index serves the query of %s%s%s: it may read all rows that have the same "+
		"%s. Add thenby=%s to the tag of %s", class, q, atGameLine(), first.Name, second.Name, first))
}

// queryForm is a query without its values.
type queryForm struct {
	equal      []*do.Field // that have to be equal to a value
	ranged     []*do.Field // that have other conditions
	order      []*do.Field
	conditions []string
}

// formOf returns the form of a request, unless the database is going to refuse one of its fields.
func formOf(class *do.Class, request wire.Body) (q queryForm, ok bool) {
	var where []wire.DBCondition
	var order []wire.DBOrder
	switch r := request.(type) {
	case *wire.DBSelect:
		where, order = r.Where, r.Order
	case *wire.DBFind:
		where, order = []wire.DBCondition{{Field: r.Field, Is: wire.Equal}}, r.Order
	case *wire.DBList:
		order = r.Order
	}

	for _, c := range where {
		f := class.Field(c.Field)
		if !isIndexed(f) {
			return q, false
		}

		q.conditions = append(q.conditions, fmt.Sprintf("%s %s ?", f.Name, c.Is))
		if c.Is == wire.Equal {
			q.equal = append(q.equal, f)
		} else {
			q.ranged = append(q.ranged, f)
		}
	}

	for _, o := range order {
		f := class.Field(o.Field)
		if !isIndexed(f) {
			return q, false
		}
		q.order = append(q.order, f)
	}
	return q, true
}

func isIndexed(f *do.Field) bool { return f != nil && f.Keywords.Any(fields.Index|fields.Unique) }

// String returns what follows the class in advice.
func (q queryForm) String() string {
	var text string
	if len(q.conditions) > 0 {
		text = " where " + strings.Join(q.conditions, " and ")
	}

	for i, f := range q.order {
		switch {
		case i > 0:
			text += " then " + f.Name
		case text == "":
			text = " by " + f.Name
		default:
			text += ", by " + f.Name
		}
	}
	return text
}

// missingIndex returns the fields of an index that would serve the query. It returns nil if there is one already, if
// the query needs none, or if no tag can declare it.
func (q queryForm) missingIndex() (first, second *do.Field) {
	if slices.ContainsFunc(q.equal, hasFewEquals) {
		return nil, nil
	}

	isEqual := func(f *do.Field) bool { return slices.Contains(q.equal, f) }
	order := slices.DeleteFunc(slices.Compact(slices.Clone(q.order)), isEqual)
	ranged := slices.DeleteFunc(slices.Clone(q.ranged), isEqual)

	// Among the rows with one value, an index can follow the order, or narrow the search to a range.
	first, second = missingPair(q.equal, slices.Concat(order[:min(1, len(order))], ranged))
	if first == nil && len(order) == 2 && !hasFewEquals(order[0]) {
		return missingPair(order[:1], order[1:])
	}
	return first, second
}

// hasFewEquals reports whether few rows are likely to share a value of a field. An id usually names their owner.
func hasFewEquals(f *do.Field) bool {
	return f.Keywords.Has(fields.Unique) || f.Type.Kind() == fields.KindID || f.Type.Kind() == fields.KindTime
}

// missingPair returns one of some first fields and one of some second ones, unless any two have an index together.
func missingPair(firsts, seconds []*do.Field) (first, second *do.Field) {
	for _, a := range firsts {
		for _, b := range seconds {
			if slices.Contains(persist.Indexes(a).ThenBy, b.Name) {
				return nil, nil
			}
			if first == nil && a.Class.FieldByName(b.Name) != nil { // a tag cannot name a field of a subclass
				first, second = a, b
			}
		}
	}
	return first, second
}
