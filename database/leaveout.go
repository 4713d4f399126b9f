package database

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// What a handler sets in several rows is written as a whole. If the database never takes one of the values, because of somebody's
// constraint on the table for example, only that one is left out. The rest still has to be written together: with one row after the
// other, a crash between them would leave a payment half done.

// mostWrong is in how many rows of a group something may be wrong. If there is more, the table takes next to nothing, and the sender tries
// each row alone.
const mostWrong = 8

// leaveOut does a refused group again without what the database never takes. It returns the new result, and what it left out.
func (w *Work) leaveOut(ctx context.Context, b Backend, group Op, r Result) (Result, []wire.DBLost) {
	var lost []wire.DBLost
	group.Parts = slices.Clone(group.Parts)
	for r.Err != nil {
		at := slices.IndexFunc(group.Parts, func(p Op) bool { return len(r.Rows) == 1 && p.ID == r.Rows[0].ID && p.Kind == OpSet })
		switch {
		case at < 0 || !isForGood(r.Err):
			return r, nil
		case len(lost) == mostWrong:
			r.Rows = nil
			return r, nil
		}
		set := group.Parts[at]
		wrong, err := w.wrongIn(ctx, b, &set)
		if err != nil {
			return Result{Err: err}, nil
		}
		if len(wrong) == 0 { // it is wrong only together with others
			wrong = set.changes()
		}
		lost = append(lost, wire.DBLost{DO: set.ID, Fields: wrong, Code: codeOf(OpGroup, r.Err), Text: detail(r.Err)})
		group.Parts[at] = set.without(wrong)
		if len(wrong) == len(set.changes()) {
			group.Parts = slices.Delete(group.Parts, at, at+1)
		}
		if len(group.Parts) == 0 {
			return Result{}, lost
		}
		r = w.only(ctx, b, group)
	}
	return r, lost
}

// isForGood reports whether the database will refuse the same write again.
func isForGood(err error) bool {
	return slices.ContainsFunc([]error{ErrValue, ErrUnique, ErrField, ErrNotFound, ErrClass}, func(e error) bool { return errors.Is(err, e) })
}

// wrongIn returns the changes that the database does not take. It tries each alone, together with a write that always fails, so that nothing
// is done.
func (w *Work) wrongIn(ctx context.Context, b Backend, set *Op) (wrong []fields.Number, err error) {
	all := set.changes()
	if len(all) < 2 {
		return all, nil
	}
	tries := make([]Op, len(all))
	for i := range all {
		one := set.without(slices.Delete(slices.Clone(all), i, i+1))
		tries[i] = Op{Kind: OpGroup, Parts: []Op{one, {Kind: OpSet, Class: set.Class}}}
	}
	results, err := b.Do(ctx, w.Schema, tries)
	for i, r := range results {
		if !isForGood(r.Err) {
			return nil, r.Err
		}
		if len(r.Rows) == 1 && r.Rows[0].ID == set.ID {
			wrong = append(wrong, all[i])
		}
	}
	return wrong, err
}

// changes returns the fields that a set changes.
func (op *Op) changes() []fields.Number {
	return append(slices.Collect(op.Fields.Numbers()), op.Unset...)
}

// without returns a set without the changes of some fields.
func (op *Op) without(numbers []fields.Number) Op {
	left := *op
	left.Fields = op.Fields.Filter(func(n fields.Number) bool { return !slices.Contains(numbers, n) })
	left.Unset = slices.DeleteFunc(slices.Clone(op.Unset), func(n fields.Number) bool { return slices.Contains(numbers, n) })
	return left
}
