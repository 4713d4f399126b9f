package database

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// writeAll writes the rows of several objects, all or none.
func (s *State) writeAll(m *wire.Message, b *wire.DBWriteAll, out *wire.Outbox) error {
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
	if err := CheckParts(&Op{Kind: OpGroup, Parts: ops}); err != nil {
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
	*op = Op{ID: w.DO, Epoch: w.Epoch, Expect: w.Row}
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

// wroteAll answers a group, and announces what changed.
func (s *State) wroteAll(r *request, res *wire.DBResult, out *wire.Outbox) {
	if res.Code != wire.CodeOK {
		f := &wire.Failed{Code: res.Code, Text: res.Text, Fields: res.Fields}
		if len(res.Rows) == 1 && (!takesNone(res.Code) || res.Class != wire.AnyClass) {
			f.DO = res.Rows[0].DO
		}
		_ = s.failWith(r, f, out)
		return
	}
	rows := make(map[do.ID]uint64, len(res.Rows))
	for _, row := range res.Rows {
		rows[row.DO] = row.Row
	}
	written := &wire.DBWritten{Context: r.Context, Lost: res.Lost}
	for _, op := range r.op.Parts {
		for _, l := range res.Lost {
			if l.DO == op.ID {
				op = op.without(l.Fields)
			}
		}
		written.Rows = append(written.Rows, rows[op.ID])
		announce(r.From, &op, rows[op.ID], out)
	}
	if r.Context != 0 {
		out.SendTo(r.From, service, written)
	}
}
