package database

import (
	"context"
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// What a handler sets in several rows is written as a whole. If the database never takes one of the values, because of somebody's
// constraint on the table for example, only that one is left out. The rest still has to be written together: with one row after the
// other, a crash between them would leave a payment half done.

// fewWrong is how many wrong rows of a group are found by attempts to write it, each of which finds one. If there are more, all rows
// are tried alone.
const fewWrong = 8

// leaveOut does a refused group again without what the database never takes. It returns the new result, and what it left out, in the
// order of the parts.
func (w *Work) leaveOut(ctx context.Context, b Backend, group Op, r Result) (_ Result, all []wire.DBLost) {
	lost, parts := map[do.ID]wire.DBLost{}, group.Parts
	for attempts := 0; r.Err != nil; attempts++ {
		at := slices.IndexFunc(group.Parts, func(p Op) bool { return len(r.Rows) == 1 && p.ID == r.Rows[0].ID && p.Kind == OpSet })
		if at < 0 || !isForGood(r.Err) {
			return r, nil
		}
		suspects := group.Parts[at : at+1]
		if attempts == fewWrong {
			suspects = group.Parts
		}
		wrong, err := w.wrongIn(ctx, b, suspects)
		if err != nil {
			return Result{Err: err}, nil
		}
		if set := &group.Parts[at]; wrong[set.ID].Fields == nil { // it is wrong only together with others
			wrong[set.ID] = wire.DBLost{DO: set.ID, Fields: set.changes(), Code: codeOf(OpGroup, r.Err), Text: detail(r.Err)}
		}
		var left []Op
		for _, p := range group.Parts {
			if l, ok := wrong[p.ID]; ok {
				p = p.without(l.Fields)
				l.Fields = append(l.Fields, lost[p.ID].Fields...)
				if lost[p.ID] = l; len(p.changes()) == 0 {
					continue
				}
			}
			left = append(left, p)
		}
		if group.Parts, r = left, (Result{}); len(left) > 0 {
			r = w.only(ctx, b, group)
		}
	}
	for i := range parts {
		if l, ok := lost[parts[i].ID]; ok {
			all = append(all, l)
		}
	}
	return r, all
}

// isForGood reports whether the database will refuse the same write again.
func isForGood(err error) bool {
	return slices.ContainsFunc([]error{ErrValue, ErrUnique, ErrField, ErrNotFound, ErrClass}, func(e error) bool { return errors.Is(err, e) })
}

// wrongIn returns the changes of some sets that the database does not take. It tries each alone, together with a write that always
// fails, so that nothing is done.
func (w *Work) wrongIn(ctx context.Context, b Backend, sets []Op) (map[do.ID]wire.DBLost, error) {
	var tries []Op
	for _, set := range sets {
		all := set.changes()
		for i := 0; i < len(all) && set.Kind == OpSet; i++ {
			one := set.without(slices.Delete(slices.Clone(all), i, i+1))
			tries = append(tries, Op{Kind: OpGroup, Parts: []Op{one, {Kind: OpSet, Class: set.Class}}})
		}
	}
	wrong := map[do.ID]wire.DBLost{}
	results, err := b.Do(ctx, w.Schema, tries)
	for i, r := range results {
		if !isForGood(r.Err) {
			return nil, r.Err
		}
		if one := &tries[i].Parts[0]; len(r.Rows) == 1 && r.Rows[0].ID == one.ID {
			wrong[one.ID] = wire.DBLost{DO: one.ID, Fields: append(wrong[one.ID].Fields, one.changes()...), Code: codeOf(OpGroup, r.Err), Text: detail(r.Err)}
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
