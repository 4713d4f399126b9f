package database

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// writeAll takes the batch of a State. Each of its groups is an operation.
func (s *State) writeAll(m *wire.Message, b *wire.DBWriteAll, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	r.op, r.all = Op{Kind: OpGroup, Parts: make([]Op, len(b.Writes))}, b
	if n := len(b.Writes); n > 0 { // States number their groups from 0. One more place is for the OpNumber
		r.groups = make([]Op, 0, min(b.Writes[n-1].Group, uint64(n-1))+2)
	}
	first := 0
	for i := range b.Writes {
		w := &b.Writes[i]
		if code, text := s.understandWrite(w, &r.op.Parts[i]); code != wire.CodeOK {
			return s.failWith(r, &wire.Failed{DO: w.DO, Code: code, Text: text}, out)
		}
		if i+1 == len(b.Writes) || b.Writes[i+1].Group != w.Group {
			r.groups, first = append(r.groups, Op{Kind: OpGroup, Parts: r.op.Parts[first : i+1]}), i+1
		}
	}
	if err := CheckParts(&r.op); err != nil {
		return s.fail(r, wire.CodeMalformed, partsText(err), out)
	}
	attachNotes(r.op.Parts, b.Notes)
	s.queue.add(r)
	return nil
}

// understandWrite sets the operation of one write of a group. The write names the class, so the database need not be asked.
func (s *State) understandWrite(w *wire.DBWrite, op *Op) (code wire.Code, text string) {
	class := s.schema.ByNumber(w.Class)
	switch {
	case w.DO.IsZero():
		return wire.CodeMalformed, "no id"
	case w.Kind == wire.DBWriteDelete && w.Class == wire.AnyClass && w.Row != 0:
	case class == nil:
		return wire.CodeNoClass, ""
	case !stores(class):
		return wire.CodeNoClass, class.Name() + " has no db field"
	}
	*op = Op{ID: w.DO, Class: class, Epoch: w.Epoch, Expect: w.Row}
	op.Keep = w.Kind == wire.DBWriteEnsure
	op.Repeatable = op.Keep || w.Kind == wire.DBWritePut || w.Kind == wire.DBWriteErase
	if w.Kind == wire.DBWriteDelete || w.Kind == wire.DBWriteErase {
		op.Kind = OpDelete
		return wire.CodeOK, ""
	}
	if text = malformed(&wire.DBSet{Fields: w.Fields, Delete: w.Delete}); text != "" {
		return wire.CodeMalformed, text
	}
	if op.Fields, code, text = stored(class, w.Fields); code != wire.CodeOK {
		return code, text
	}
	if op.Repeatable {
		op.FirstVersion = w.Row
	}
	if w.Kind != wire.DBWriteSet {
		op.Kind, op.Expect = OpCreate, 0
		op.Fields = fields.Merge(defaults(class), op.Fields)
		return wire.CodeOK, ""
	}
	op.Kind = OpSet
	op.Fields, op.Unset, code, text = removed(class, op.Fields, w.Delete)
	return code, text
}

// wroteAll answers the batch of a State, and announces what changed.
func (s *State) wroteAll(r *request, results []wire.DBResult, out *wire.Outbox) {
	written := &wire.DBWritten{Context: r.Context, Rows: make([]uint64, 0, len(r.op.Parts))}
	for i := range results {
		res, parts := &results[i], r.groups[i].Parts
		if res.Code != wire.CodeOK {
			row, group := atFault(res), r.all.Writes[len(written.Rows)].Group
			written.Refused = append(written.Refused, wire.DBRefusal{Group: group, DO: row.DO, Row: row.Row, Code: res.Code, Text: res.Text})
			written.Rows = append(written.Rows, make([]uint64, len(parts))...)
			s.counters.Refused++
			continue
		}
		written.Lost = append(written.Lost, res.Lost...)
		rows, lost := res.Rows, res.Lost // both in the order of the parts, and only for some of them
		for _, op := range parts {
			version := uint64(0)
			if len(rows) > 0 && rows[0].DO == op.ID {
				version, rows = rows[0].Row, rows[1:]
			}
			if len(lost) > 0 && lost[0].DO == op.ID {
				op, lost = op.without(lost[0].Fields), lost[1:]
			}
			written.Rows = append(written.Rows, version)
			announce(r.From, &op, version, out)
		}
	}
	if r.Context != 0 || written.Refused != nil {
		out.SendTo(r.From, service, written)
	}
}

// atFault returns the row because of which a group was refused. It is zero if the reason is the whole database.
func atFault(res *wire.DBResult) wire.DBRow {
	if len(res.Rows) != 1 || takesNone(res.Code) && res.Class == wire.AnyClass {
		return wire.DBRow{}
	}
	return res.Rows[0]
}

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
		at := slices.IndexFunc(group.Parts, func(p Op) bool { return len(r.Rows) == 1 && p.ID == r.Rows[0].ID && p.Kind != OpDelete })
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

// The database role keeps nothing about a transaction. A State coordinates it, and the outcome record in the database is its decision:
// see docs/development/consistency.md.

// transact passes a transaction on to the State of its first object, which answers it. Only AIs that do not know that State's protocol
// send one here.
func (s *State) transact(m *wire.Message, b *wire.DBTransact, out *wire.Outbox) error {
	r, err := s.come(m, b.Tx, out)
	if err != nil {
		return err
	}
	if text := malformedTransaction(b); text != "" {
		return s.fail(r, wire.CodeMalformed, text, out)
	}
	out.SendTo(do.ObjectChannel(b.Parts[0].DO), m.From, b)
	return nil
}

// malformedTransaction returns what is wrong with a transaction regardless of its objects, or "".
func malformedTransaction(b *wire.DBTransact) string {
	op := Op{Kind: OpTransact, ID: b.Tx}
	for i := range b.Parts {
		p := &b.Parts[i]
		if p.DO.IsZero() {
			return fmt.Sprintf("part %d has no id", i)
		}
		if text := malformed(&wire.DBSet{Fields: p.Fields, Expect: p.Expect}); text != "" {
			return fmt.Sprintf("part %d: %s", i, text)
		}
		op.Parts = append(op.Parts, Op{Kind: OpSet, ID: p.DO})
	}
	if err := CheckParts(&op); err != nil {
		return partsText(err)
	}
	return ""
}

// partsText returns an error of CheckParts as answers contain it.
func partsText(err error) string { return strings.TrimPrefix(err.Error(), ErrValue.Error()+": ") }

// commit gives the backend the rows of a transaction whose participants are prepared.
func (s *State) commit(m *wire.Message, b *wire.DBCommit, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	if len(b.Epochs) != len(b.Parts) {
		return s.fail(r, wire.CodeMalformed, fmt.Sprintf("%d epochs for %d parts", len(b.Epochs), len(b.Parts)), out)
	}
	r.commit, r.op = b, Op{Kind: OpTransact, ID: b.Tx, Parts: make([]Op, len(b.Writes), len(b.Writes)+len(b.Parts))}
	for i := range b.Writes {
		if code, text := s.understandWrite(&b.Writes[i], &r.op.Parts[i]); code != wire.CodeOK {
			return s.failWith(r, &wire.Failed{DO: b.Writes[i].DO, Code: code, Text: text}, out)
		}
	}
	for i, p := range b.Parts {
		r.op.Parts = append(r.op.Parts, Op{
			Kind: OpSet, ID: p.DO, Epoch: b.Epochs[i], Expect: p.Row, Fields: p.Fields, Equals: p.Expect, Empty: p.Absent, Initial: true,
		})
	}
	attachNotes(r.op.Parts, b.Notes)
	s.queue.add(r)
	return nil
}

// committed answers DBCommit, and announces what changed. If the database went away meanwhile, the transaction may be committed or not.
func (s *State) committed(r *request, res *wire.DBResult, out *wire.Outbox) {
	if res.Code != wire.CodeOK {
		f := &wire.Failed{Code: res.Code, Text: res.Text, Fields: res.Fields}
		if res.Code == wire.CodeAway {
			f.Code = wire.CodeUnknown
		}
		if len(res.Rows) == 1 {
			f.DO = res.Rows[0].DO
		}
		_ = s.failWith(r, f, out)
		return
	}
	s.counters.Transactions++
	for i, row := range res.Rows {
		announce(r.commit.Writer, &r.op.Parts[i], row.Row, out)
	}
	out.SendTo(r.From, service, &wire.DBCommitted{Context: r.Context, Rows: res.Rows})
}

// outcome has the backend read the outcome record of a transaction. If there is none, the question aborts the transaction.
func (s *State) outcome(m *wire.Message, b *wire.DBOutcome, out *wire.Outbox) error {
	r, err := s.come(m, b.Tx, out)
	if err != nil {
		return err
	}
	if b.Tx.IsZero() {
		return s.fail(r, wire.CodeMalformed, "no id", out)
	}
	r.op.Kind = OpOutcome
	s.queue.add(r)
	return nil
}
