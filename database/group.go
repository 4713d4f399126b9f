package database

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// writeAll writes the rows of several objects, all or none.
func (s *State) writeAll(m *wire.Message, b *wire.DBWriteAll, out *wire.Outbox) error {
	if b.Parts > 1 {
		return s.writePart(m, b, out)
	}
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	r.all = b
	ops, refusal := s.understandAll(b)
	if refusal != nil {
		return s.failWith(r, refusal, out)
	}
	r.op = Op{Kind: OpGroup, Parts: ops}
	s.queue.add(r)
	return nil
}

// understandAll returns the operations of a group.
func (s *State) understandAll(b *wire.DBWriteAll) ([]Op, *wire.Failed) {
	ops := make([]Op, len(b.Writes))
	for i := range b.Writes {
		w := &b.Writes[i]
		code, text := wire.CodeMalformed, "no id"
		if !w.DO.IsZero() {
			code, text = s.understandWrite(w, &ops[i])
		}
		if code != wire.CodeOK {
			return nil, &wire.Failed{DO: w.DO, Code: code, Text: text}
		}
	}
	if err := CheckParts(&Op{Kind: OpGroup, Parts: ops}); err != nil && (len(ops) > 0 || b.Parts < 2) {
		return nil, &wire.Failed{Code: wire.CodeMalformed, Text: partsText(err)}
	}
	return ops, nil
}

// understandWrite sets the operation of one write of a group. The write names the class, so the database need not be asked.
func (s *State) understandWrite(w *wire.DBWrite, op *Op) (code wire.Code, text string) {
	class := s.schema.ByNumber(w.Class)
	switch {
	case class == nil:
		return wire.CodeNoClass, ""
	case !stores(class):
		return wire.CodeNoClass, class.Name() + " has no db field"
	}
	*op = Op{ID: w.DO, Epoch: w.Epoch, Expect: w.Row, Stamp: w.Stamp}
	if w.Kind == wire.DBWriteDelete {
		op.Kind = OpDelete
		return wire.CodeOK, ""
	}
	if text = malformed(&wire.DBSet{Fields: w.Fields, Delete: w.Delete}); text != "" {
		return wire.CodeMalformed, text
	}
	if op.Fields, code, text = stored(class, w.Fields); code != wire.CodeOK {
		return code, text
	}
	if w.Kind == wire.DBWriteCreate {
		op.Kind, op.Expect = OpCreate, 0
		op.Fields = fields.Merge(defaults(class), op.Fields)
		return wire.CodeOK, ""
	}
	op.Kind = OpSet
	op.Fields, op.Unset, code, text = removed(class, op.Fields, w.Delete)
	return code, text
}

// wroteAll answers a group, or parts that were written together, and announces what changed.
func (s *State) wroteAll(r *request, res *wire.DBResult, out *wire.Outbox) {
	parts := r.parts
	if parts == nil {
		parts = []*request{r}
	}
	rows := make(map[do.ID]wire.DBRow, len(res.Rows))
	for _, row := range res.Rows {
		rows[row.DO] = row
	}
	answers, newest := make([]wire.Body, len(parts)), newestOps(parts)
	for i, p := range parts {
		if p.bundle != nil {
			s.bundles.end(p.bundle, s.now)
		}
		if res.Code != wire.CodeOK {
			answers[i] = p.refusalOf(res, rows)
			continue
		}
		written := &wire.DBWritten{Context: p.Context}
		for n, op := range p.op.Parts {
			for _, l := range res.Lost {
				if l.DO != op.ID {
					continue
				}
				if op = op.without(l.Fields); l.Code != wire.CodeOK {
					written.Lost = append(written.Lost, l)
				}
			}
			row := rows[op.ID].Row
			written.Rows = append(written.Rows, row)
			if newest[op.ID] == &p.op.Parts[n] {
				announce(p.From, &op, row, out)
			}
		}
		answers[i] = written
	}
	for i, p := range parts {
		switch f, failed := answers[i].(*wire.Failed); {
		case failed && (p.awaited() || p.bundle == nil):
			_ = s.failWith(p, f, out)
		case p.awaited():
			out.SendTo(p.From, service, answers[i])
		}
	}
}

// refusalOf returns the answer to one State about a refused group. If the row at fault belongs to another State, this one has to
// send its rows again.
func (r *request) refusalOf(res *wire.DBResult, rows map[do.ID]wire.DBRow) *wire.Failed {
	f := &wire.Failed{Code: res.Code, Text: res.Text, Fields: res.Fields}
	if len(rows) != 1 || takesNone(res.Code) && res.Class == wire.AnyClass {
		return f // no row is at fault
	}
	for i := range r.op.Parts {
		if _, ok := rows[r.op.Parts[i].ID]; ok {
			f.DO = r.op.Parts[i].ID
			return f
		}
	}
	return &wire.Failed{Code: wire.CodeConflict}
}
