package ai

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/valueorder"
	"github.com/otpd/otpd/wire"
)

// Each class has its own table, and a request to the database is about one class. So a query that includes subclasses is one request for
// each of them, whose answers are merged here.

// storedClasses returns a class and its subclasses, as far as they have rows.
func storedClasses(base *do.Class, s *do.Schema) (classes []*do.Class) {
	for _, c := range s.Classes() {
		if c.IsA(base) && slices.ContainsFunc(c.Fields(), func(f *do.Field) bool { return f.Keywords.Has(fields.DB) }) {
			classes = append(classes, c)
		}
	}
	return classes
}

// registered leaves out the classes that only the cluster has: those of a later release, and those that the game has removed. This program
// could not activate their rows. Dev mode warns of each that has rows.
func (r *Repository) registered(ctx context.Context, base *do.Class, classes []*do.Class) (known []*do.Class, err error) {
	game := r.core.Config.Registry
	for _, class := range classes {
		if class == base || game == nil || game.Schema().Class(class.Name()) != nil {
			known = append(known, class)
		} else if r.dev {
			has, err := r.hasRows(ctx, class)
			if err != nil {
				return nil, err
			}
			if has {
				r.core.Advise(fmt.Sprintf("queries of %s leave out the rows of %s, because this program has not registered that class", base, class))
			}
		}
	}
	return known, nil
}

func (r *Repository) hasRows(ctx context.Context, class *do.Class) (bool, error) {
	b, err := r.askClass(ctx, class, func(c uint32) wire.Body { return &wire.DBList{Context: c, Class: class.Number(), Limit: 1} })
	found, ok := b.(*wire.DBFound)
	return ok && len(found.Objects) > 0, err
}

// family is one query of a class and its subclasses.
type family struct {
	r       *Repository
	base    *do.Class
	classes []*do.Class
	query   wire.DBSelect // with the field numbers of base
}

// ask answers a DBFind, DBList or DBSelect of the base class as the database would if all rows were in one table.
func (f *family) ask(ctx context.Context, request wire.Body) (wire.Body, error) {
	switch q := request.(type) {
	case *wire.DBFind:
		where := []wire.DBCondition{{Field: q.Field, Is: wire.Equal, Value: q.Value}}
		f.query = wire.DBSelect{Where: where, Order: q.Order, After: q.After, Limit: q.Limit}
	case *wire.DBList:
		f.query = wire.DBSelect{Order: q.Order, After: q.After, Limit: q.Limit}
	case *wire.DBSelect:
		f.query = *q
	}
	switch {
	case f.query.Count:
		return f.count(ctx)
	case !f.query.Rank.IsZero():
		return f.rank(ctx)
	}
	return f.page(ctx)
}

// askOne sends a query with the field numbers of the base class to the table of one class.
func askOne[A wire.Body](ctx context.Context, f *family, class *do.Class, q wire.DBSelect) (answer A, err error) {
	renumber := func(n *fields.Number) {
		inherited := f.base.Field(*n)
		if own := class.FieldByName(inherited.Name); own.Class == inherited.Class {
			*n = own.Number
		} else {
			err = fmt.Errorf("ai: query %s: %w: its subclass %s hides %s", f.base, do.ErrNoField, class, inherited)
		}
	}
	q.Class, q.Where, q.Order = class.Number(), slices.Clone(q.Where), slices.Clone(q.Order)
	for i := range q.Where {
		renumber(&q.Where[i].Field)
	}
	for i := range q.Order {
		renumber(&q.Order[i].Field)
	}
	if err != nil {
		return answer, err
	}
	b, err := f.r.askClass(ctx, class, func(c uint32) wire.Body {
		q.Context = c
		return &q
	})
	answer, ok := b.(A)
	if err == nil && !ok {
		err = fmt.Errorf("ai: query %s: unexpected %s", class, b.Type())
	}
	return answer, err
}

func (f *family) count(ctx context.Context) (wire.Body, error) {
	sum := new(wire.DBCounted)
	for _, class := range f.classes {
		n, err := askOne[*wire.DBCounted](ctx, f, class, f.query)
		if err != nil {
			return nil, err
		}
		sum.Count += n.Count
	}
	return sum, nil
}

// after returns the query for what follows a row.
func (f *family) after(class *do.Class, row *wire.DBObject) wire.DBSelect {
	q := f.query
	q.After, q.Order = row.DO, slices.Clone(q.Order)
	for i := range q.Order {
		q.Order[i].Value = f.value(class, row, q.Order[i].Field)
	}
	return q
}

// value returns what a row is ordered by, for a field number of the base class. A row that is older than the field has its initial value.
func (f *family) value(class *do.Class, row *wire.DBObject, n fields.Number) []byte {
	field := class.FieldByName(f.base.Field(n).Name)
	if value, ok := row.Fields.Get(field.Number); ok {
		return value
	}
	return field.Initial()
}

// The sizes of a page, as the database has them.
const (
	defaultPage = 100
	largestPage = 1000
)

// table has the rows of one class that were read and are not on the page yet.
type table struct {
	class *do.Class
	next  wire.DBSelect // for the rows after these; Limit 0: there are none
	rows  []wire.DBObject
	keys  []wire.DBKey // for each row, one for each field of the order
}

// page merges the tables. Each is first asked for its share of the page, and for twice as many whenever that is used up. So a page reads at
// most about three times its rows, and a few more for each class.
func (f *family) page(ctx context.Context) (wire.Body, error) {
	// The keys of nocase fields need tables of Unicode, which only the daemon links.
	f.query.Keyed = slices.ContainsFunc(f.query.Order, func(o wire.DBOrder) bool { return f.base.Field(o.Field).Keywords.Has(fields.NoCase) })
	size := int(min(cmp.Or(f.query.Limit, defaultPage), largestPage))
	tables := make([]*table, len(f.classes))
	for i, class := range f.classes {
		tables[i] = &table{class: class, next: f.query}
		tables[i].next.Limit = uint32(size/len(tables) + 8)
	}
	page, seen := new(wire.DBFound), make(map[do.ID]bool)
	for len(page.Objects) < size {
		var first *table
		for _, t := range tables {
			if err := f.fill(ctx, t, size-len(page.Objects)); err != nil {
				return nil, err
			}
			if len(t.rows) > 0 && (first == nil || f.compare(t, first) < 0) {
				first = t
			}
		}
		if first == nil {
			break
		}
		if row := first.rows[0]; !seen[row.DO] { // a row that changes between two requests can be in both answers
			page.Objects, seen[row.DO] = append(page.Objects, row), true
		}
		first.rows, first.keys = first.rows[1:], first.keys[len(f.query.Order):]
	}
	return page, nil
}

// fill reads up to so many rows of a table if it has none left.
func (f *family) fill(ctx context.Context, t *table, most int) error {
	limit := min(t.next.Limit, uint32(most))
	if len(t.rows) > 0 || limit == 0 {
		return nil
	}
	t.next.Limit = limit
	found, err := askOne[*wire.DBFound](ctx, f, t.class, t.next)
	if err != nil {
		return err
	}
	t.rows, t.keys, t.next.Limit = found.Objects, found.Keys, 0
	for i := 0; i < len(t.rows) && !f.query.Keyed; i++ {
		for _, o := range f.query.Order {
			t.keys = append(t.keys, wire.DBKey{Value: f.value(t.class, &t.rows[i], o.Field)})
		}
	}
	if len(t.keys) != len(t.rows)*len(f.query.Order) {
		return fmt.Errorf("ai: query %s: %d keys for %d rows", t.class, len(t.keys), len(t.rows))
	}
	if len(t.rows) == int(limit) {
		t.next = f.after(t.class, &t.rows[limit-1])
		t.next.Limit = 2 * limit
	}
	return nil
}

// compare compares the first rows of two tables.
func (f *family) compare(a, b *table) int {
	if f.query.Backward {
		a, b = b, a
	}
	for i, o := range f.query.Order {
		switch c := valueorder.Compare(f.base.Field(o.Field).Type, a.keys[i].Value, b.keys[i].Value); {
		case c != 0 && o.Desc:
			return -c
		case c != 0:
			return c
		}
	}
	return a.rows[0].DO.Compare(b.rows[0].DO)
}

// rank adds the rows that come earlier in the other tables to the rank of a row in its own.
func (f *family) rank(ctx context.Context) (wire.Body, error) {
	id := f.query.Rank
	if err := f.r.core.AwaitRows(ctx, "rank "+id.String(), aicore.Reading{ID: id}); err != nil {
		return nil, err
	}
	b, err := f.r.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body { return &wire.DBGet{Context: c, DO: id} })
	if err != nil {
		return nil, err
	}
	row, ok := b.(*wire.DBObject)
	own := slices.IndexFunc(f.classes, func(c *do.Class) bool { return ok && c.Number() == row.Class })
	if own < 0 {
		return nil, fmt.Errorf("ai: rank %s: %w: it is no %s", id, &wire.Error{Code: wire.CodeNoObject}, f.base)
	}
	rank, err := askOne[*wire.DBCounted](ctx, f, f.classes[own], f.query)
	if err != nil {
		return nil, err
	}
	previous := f.after(f.classes[own], row)
	previous.Rank, previous.Backward, previous.Limit = do.ID{}, true, 1
	for _, class := range slices.Delete(slices.Clone(f.classes), own, own+1) {
		n, err := f.earlier(ctx, class, previous)
		if err != nil {
			return nil, err
		}
		rank.Count += n
	}
	return rank, nil
}

// rankTries is how often earlier asks if the row by which it counts keeps changing.
const rankTries = 5

// earlier counts the rows of a class up to the one that the query previous finds. Conditions cannot do that, because rows with equal values
// are in the order of their ids. It is the rank of that row, provided that the row has not moved away meanwhile.
func (f *family) earlier(ctx context.Context, class *do.Class, previous wire.DBSelect) (n uint64, err error) {
	var ranked do.ID
	for try := 0; ; try++ {
		found, err := askOne[*wire.DBFound](ctx, f, class, previous)
		switch {
		case err != nil || len(found.Objects) == 0:
			return 0, err
		case found.Objects[0].DO == ranked:
			return n, nil
		case try == rankTries:
			return 0, fmt.Errorf("ai: rank %s: %w: the rows of %s before it keep changing", f.query.Rank, &wire.Error{Code: wire.CodeConflict}, class)
		}
		q := f.query
		q.Rank, ranked = found.Objects[0].DO, do.ID{}
		counted, err := askOne[*wire.DBCounted](ctx, f, class, q)
		if err == nil {
			n, ranked = counted.Count, q.Rank
		} else if !errors.Is(err, wire.CodeNoObject) {
			return 0, err
		}
	}
}
