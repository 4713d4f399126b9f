package database

import (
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
