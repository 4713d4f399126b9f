package ai

import (
	"cmp"
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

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

// QueryBy is Query in another order, such as the ten richest members of a guild. last is the last row of the previous page,
// as it was returned, or nil. A row that does not change between two requests is on exactly one page.
func QueryBy[T any](ctx context.Context, r *Repository, field string, value any, o Order, last *Row[T], limit int) ([]Row[T], error) {
	find, err := findOf[T](r, field, value, limit)
	if err != nil {
		return nil, err
	}
	if find.Order, find.After, err = orderOf(r, o, last); err != nil {
		return nil, err
	}
	return found[T](ctx, r, func(c uint32) wire.Body {
		find.Context = c
		return find
	})
}

// ListBy is ListPage in another order, with pages as QueryBy has them.
func ListBy[T any](ctx context.Context, r *Repository, o Order, last *Row[T], limit int) ([]Row[T], error) {
	class, err := classOf[T](r)
	if err != nil {
		return nil, fmt.Errorf("ai: list: %w", err)
	}
	list := &wire.DBList{Class: class.Number(), Limit: uint32(max(0, limit))}
	if list.Order, list.After, err = orderOf(r, o, last); err != nil {
		return nil, err
	}
	return found[T](ctx, r, func(c uint32) wire.Body {
		list.Context = c
		return list
	})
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
	in, err := do.Bind(last.Object)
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
