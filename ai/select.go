package ai

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Condition limits a query to some rows. [Where] and [Prefix] make one.
type Condition struct {
	field, is string
	value     any
}

// Where compares an index or unique field with a value. is is "=", "<", "<=", ">" or ">=". Two conditions on one field make a range:
//
//	ai.Where("Level", ">=", 10), ai.Where("Level", "<", 20)
//
// The value has the field's type, or is an int if that is a number. It need not be within the field's limits. Strings are compared by
// their bytes. A row without a value of the field meets no condition: a field that is required or has a default always has one. The query
// returns the error if something is wrong.
func Where(field, is string, value any) Condition { return Condition{field, is, value} }

// Prefix is met by the rows whose string in an index or unique field begins with a text, regardless of case if the field is nocase. No
// character of the text has a special meaning. In the order of that field, a page reads only its own rows:
//
//	ai.Select[Hero](ctx, repo, ai.Order{By: "Name"}, nil, 10, ai.Prefix("Name", typed))
func Prefix(field, text string) Condition { return Condition{field, wire.Prefix.String(), text} }

// Select returns a page of the rows of T's class that meet all conditions, active or not. The zero Order is by id. last is the last
// row of the previous page, as it was returned, or nil. limit 0 is 100, and the most is 1000. A row that does not change between two
// requests is on exactly one page.
//
// Select, [Count] and [Rank] wait, and read the database. They find what earlier handlers of this process have inserted and removed. Values
// of active objects are written up to 10 ms after they were set, and before their call is answered.
// The daemon's setting write_every changes that time.
//
// All queries include the rows of registered subclasses if the class has the word subclasses: see [do.Traits].
// They then ask for each class in turn.
func Select[T any](ctx context.Context, r *Repository, o Order, last *Row[T], limit int, where ...Condition) ([]Row[T], error) {
	return selectPage(ctx, r, o, last, limit, where, false)
}

// SelectBefore is [Select] for the page that ends just before the row first, or with nil for the last page. Its rows are in the order o,
// too. With the player's own row it gives the neighbours on a leaderboard. Select with the opposite Desc does not, because rows with equal
// values are in the order of their ids either way.
func SelectBefore[T any](ctx context.Context, r *Repository, o Order, first *Row[T], limit int, where ...Condition) ([]Row[T], error) {
	rows, err := selectPage(ctx, r, o, first, limit, where, true)
	slices.Reverse(rows)
	return rows, err
}

func selectPage[T any](ctx context.Context, r *Repository, o Order, from *Row[T], limit int, where []Condition, backward bool) ([]Row[T], error) {
	q, err := selectOf(r, o, from, where)
	if err != nil {
		return nil, err
	}
	q.Limit, q.Backward = uint32(min(max(0, limit), 1<<20)), backward
	return found[T](ctx, r, func(c uint32) wire.Body {
		q.Context = c
		return q
	})
}

// Count returns the number of rows of T's class that meet all conditions.
func Count[T any](ctx context.Context, r *Repository, where ...Condition) (int, error) {
	q, err := selectOf[T](r, Order{}, nil, where)
	if err != nil {
		return 0, err
	}
	q.Count = true
	return counted[T](ctx, r, q)
}

// Rank returns the place of a row among those that [Select] returns with the same order and conditions, counted from 1. So rows with equal
// values have different ranks, by id. The error is [CodeNoObject] if the row is not among them.
func Rank[T any](ctx context.Context, r *Repository, o Order, id do.ID, where ...Condition) (int, error) {
	q, err := selectOf[T](r, o, nil, where)
	switch {
	case err != nil:
		return 0, err
	case o.By == "":
		return 0, fmt.Errorf("ai: rank: %w: Order.By is empty", do.ErrNoField)
	case id.IsZero():
		return 0, fmt.Errorf("ai: rank: %w", &wire.Error{Code: wire.CodeNoObject})
	}
	q.Rank = id
	return counted[T](ctx, r, q)
}

func counted[T any](ctx context.Context, r *Repository, q *wire.DBSelect) (int, error) {
	b, err := askRows[T](ctx, r, func(c uint32) wire.Body {
		q.Context = c
		return q
	})
	if err != nil {
		return 0, err
	}
	n, ok := b.(*wire.DBCounted)
	if !ok {
		return 0, fmt.Errorf("ai: count: unexpected %s", b.Type())
	}
	return int(n.Count), nil
}

// askRows asks the database about the rows of T's class, and of its subclasses if it has the word for that.
func askRows[T any](ctx context.Context, r *Repository, ask func(context uint32) wire.Body) (wire.Body, error) {
	defer r.core.BeginReading()()
	class, err := classOf[T](r)
	if err != nil {
		return nil, fmt.Errorf("ai: query: %w", err)
	}
	if err := r.core.CheckQuery(class); err != nil {
		return nil, fmt.Errorf("ai: query: %w", err)
	}
	if r.dev {
		r.core.AdviseOfQuery(class, ask(0))
	}

	in, _ := binding.Bind(new(T)) // classOf has done the same
	classes := storedClasses(class, r.Schema())
	switch {
	case len(classes) == 0 || len(classes) == 1 && classes[0] == class:
	case r.core.Declared(in).Traits().Subclasses:
		if classes, err = r.registered(ctx, class, classes); err != nil {
			return nil, err
		}
		return (&family{r: r, base: class, classes: classes}).ask(ctx, ask(0))
	}
	return r.askClass(ctx, class, ask)
}

// askClass asks the database about the rows of exactly one class, after those that earlier handlers insert or remove.
func (r *Repository) askClass(ctx context.Context, class *do.Class, ask func(context uint32) wire.Body) (wire.Body, error) {
	if err := r.core.AwaitRows(ctx, "query "+class.Name(), aicore.Reading{Class: class}); err != nil {
		return nil, err
	}
	return r.Request(ctx, do.Control(do.RoleDatabase), ask)
}

func selectOf[T any](r *Repository, o Order, last *Row[T], where []Condition) (*wire.DBSelect, error) {
	class, err := classOf[T](r)
	if err != nil {
		return nil, fmt.Errorf("ai: query: %w", err)
	}
	q := &wire.DBSelect{Class: class.Number()}
	for _, c := range where {
		encoded, err := c.encode(class)
		if err != nil {
			return nil, fmt.Errorf("ai: query where %s.%s %s %v: %w", class, c.field, c.is, c.value, err)
		}
		q.Where = append(q.Where, encoded)
	}
	switch {
	case o != Order{}:
		q.Order, q.After, err = orderOf(r, o, last)
	case last != nil:
		q.After = last.ID
	}
	return q, err
}

func (c Condition) encode(class *do.Class) (b wire.DBCondition, err error) {
	f := class.FieldByName(c.field)
	if f == nil || f.Kind != do.FieldState {
		return b, do.ErrNoField
	}
	for is := wire.Equal; is <= wire.Prefix; is++ {
		if is.String() == c.is {
			b.Field, b.Is = f.Number, is
			b.Value, err = encodeSought(f.Type.Bare(), c.value)
			return b, err
		}
	}
	return b, errors.New(`the comparison must be "=", "<", "<=", ">" or ">="`)
}

// encodeSought encodes the value of a condition. An int or a float64 may be a constant, which has no type of its own.
func encodeSought(t *fields.Type, value any) ([]byte, error) {
	switch reflect.TypeOf(value) {
	case reflect.TypeFor[int](), reflect.TypeFor[float64]():
		if b, err := t.ParseText(fmt.Sprint(value)); err == nil && t.Kind() != fields.KindString {
			return b, nil
		}
		return nil, fmt.Errorf("%w: the field is a %s", fields.ErrRange, t)
	}
	return encode(t, value)
}

// Order sorts rows by one or two index or unique fields, and then by id. Strings are in the order of their bytes on every database. Rows
// without a value are left out: a field that is required or has a default always has one.
type Order struct {
	By   string // the field
	Desc bool

	// Then is the field that sorts the rows with the same value of By, or empty. If there are many such rows, give By the word thenby= in
	// its tag.
	Then     string
	ThenDesc bool
}

// orderOf makes the order for a request, beginning after a row if there is one.
func orderOf[T any](r *Repository, o Order, last *Row[T]) ([]wire.DBOrder, do.ID, error) {
	class, err := classOf[T](r)
	if err != nil {
		return nil, do.ID{}, fmt.Errorf("ai: order: %w", err)
	}
	var order []wire.DBOrder
	for i, by := range []Order{o, {By: o.Then, Desc: o.ThenDesc}} {
		if i > 0 && by == (Order{}) {
			break
		}
		f := class.FieldByName(by.By)
		if f == nil {
			return nil, do.ID{}, fmt.Errorf("ai: order by %s.%s: %w", class, by.By, do.ErrNoField)
		}
		order = append(order, wire.DBOrder{Field: f.Number, Desc: by.Desc})
	}
	if last == nil {
		return order, do.ID{}, nil
	}
	in, err := binding.Bind(last.Object)
	if err != nil {
		return nil, do.ID{}, fmt.Errorf("ai: order by %s.%s: %w", class, o.By, err)
	}
	for i := range order {
		f := class.Field(order[i].Field)
		own := cmp.Or(in.Object().Class().FieldByName(f.Name), f) // a row of a subclass may have other numbers
		value, has := in.Saved(own.Number)
		if !has && (last.ID.IsZero() || !f.Keywords.Has(fields.Required) && f.Default == nil) {
			return nil, do.ID{}, fmt.Errorf("ai: order by %s: the last row, %s, has no value of it: %w", f, last.ID, do.ErrNoField)
		} else if !has { // the row is older than the field
			value = f.Initial()
		}
		order[i].Value = value
	}
	return order, last.ID, nil
}
