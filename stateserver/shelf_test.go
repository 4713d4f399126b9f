package stateserver

import (
	"cmp"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/wire"
)

// shelf is the simplest database that a State can work with. It knows no epochs, and no unique values.
type shelf struct {
	schema   wire.SchemaRecord
	rows     map[do.ID]wire.DBObject
	outcomes map[do.ID]bool
	endless  string // a place whose pages never end. Its rows are in a partition that no State has
}

// answer does a request.
func (db *shelf) answer(request wire.Body) wire.Body {
	context := request.Facts().Context
	failed := func(id do.ID, code wire.Code) wire.Body {
		return &wire.Failed{Context: context, Of: request.Type(), DO: id, Code: code}
	}
	one := func(w wire.DBWrite) wire.Body {
		rows, refusal := db.write(w)
		if refusal != nil {
			return failed(w.DO, refusal.Code)
		}
		return &wire.Done{Context: context, Of: request.Type(), DO: w.DO, Row: rows[0].Row}
	}
	switch b := request.(type) {
	case *wire.SchemaGet:
		record := db.schema
		record.Context = context
		return &record
	case *wire.DBGet:
		row, ok := db.rows[b.DO]
		if row.Context = context; !ok {
			return failed(b.DO, wire.CodeNoObject)
		}
		return &row
	case *wire.DBSelect:
		return &wire.DBFound{Context: context, Objects: db.page(b)}
	case *wire.DBSet:
		return one(wire.DBWrite{Kind: wire.DBWriteSet, DO: b.DO, Row: b.Row, Fields: b.Fields, Delete: b.Delete})
	case *wire.DBDelete:
		return one(wire.DBWrite{Kind: wire.DBWriteDelete, DO: b.DO})
	case *wire.DBWriteAll:
		return db.batch(b)
	case *wire.DBOutcome:
		committed := db.outcomes[b.Tx]
		db.outcomes[b.Tx] = committed
		return &wire.DBDecided{Context: context, Tx: b.Tx, Committed: committed}
	case *wire.DBCommit:
		if committed, known := db.outcomes[b.Tx]; committed {
			return &wire.DBCommitted{Context: context}
		} else if known {
			return failed(b.Tx, wire.CodeTimeout)
		}
		writes := slices.Clone(b.Writes)
		for _, p := range b.Parts {
			writes = append(writes, wire.DBWrite{Kind: wire.DBWriteSet, DO: p.DO, Fields: p.Fields})
		}
		rows, refusal := db.write(writes...)
		if refusal != nil {
			return failed(refusal.DO, refusal.Code)
		}
		db.outcomes[b.Tx] = true
		return &wire.DBCommitted{Context: context, Rows: rows}
	}
	return failed(do.ID{}, wire.CodeMalformed)
}

func (db *shelf) batch(b *wire.DBWriteAll) *wire.DBWritten {
	written := &wire.DBWritten{Context: b.Context}
	for left := b.Writes; len(left) > 0; {
		n := 1
		for n < len(left) && left[n].Group == left[0].Group {
			n++
		}
		rows, refusal := db.write(left[:n]...)
		if refusal != nil {
			refusal.Group = left[0].Group
			rows, written.Refused = make([]wire.DBRow, n), append(written.Refused, *refusal)
		}
		for _, row := range rows {
			written.Rows = append(written.Rows, row.Row)
		}
		left = left[n:]
	}
	return written
}

// write does all of some writes, or none.
func (db *shelf) write(writes ...wire.DBWrite) (rows []wire.DBRow, refusal *wire.DBRefusal) {
	for _, w := range writes {
		switch row, ok := db.rows[w.DO]; {
		case !ok && (w.Kind == wire.DBWriteSet || w.Kind == wire.DBWriteDelete):
			return nil, &wire.DBRefusal{DO: w.DO, Code: wire.CodeNoObject}
		case ok && w.Kind == wire.DBWriteCreate:
			return nil, &wire.DBRefusal{DO: w.DO, Code: wire.CodeExists}
		case w.Row != 0 && w.Row != row.Row:
			return nil, &wire.DBRefusal{DO: w.DO, Code: wire.CodeConflict, Row: row.Row}
		}
	}
	for _, w := range writes {
		row := db.rows[w.DO]
		if row.Row++; w.Kind != wire.DBWriteSet {
			row.DO, row.Class, row.Fields = w.DO, w.Class, fields.EmptyMap()
		}
		row.Fields = fields.Merge(row.Fields, w.Fields).Filter(func(n fields.Number) bool { return !slices.Contains(w.Delete, n) })
		if db.rows[w.DO] = row; w.Kind == wire.DBWriteDelete || w.Kind == wire.DBWriteErase {
			delete(db.rows, w.DO)
		}
		rows = append(rows, wire.DBRow{DO: w.DO, Row: row.Row})
	}
	return rows, nil
}

func placeOfRow(row wire.DBObject) string {
	value, _ := row.Fields.Get(decl.PlaceField)
	return placeOf(value)
}

// page answers a query for a place, or for all places with a prefix.
func (db *shelf) page(q *wire.DBSelect) (rows []wire.DBObject) {
	where, place := q.Where[0], placeOf(q.Where[0].Value)
	if where.Field == decl.PlaceField && place == db.endless {
		return endlessPage[:q.Limit]
	}
	order := func(a, b wire.DBObject) int {
		if q.Order == nil {
			return a.DO.Compare(b.DO)
		}
		return cmp.Or(strings.Compare(placeOfRow(a), placeOfRow(b)), a.DO.Compare(b.DO))
	}
	last := wire.DBObject{DO: q.After}
	if q.Order != nil && q.Order[0].Value != nil {
		last.Fields = fields.MapOf(fields.Pair{Number: decl.PlaceField, Value: q.Order[0].Value})
	}
	for _, row := range db.rows {
		if row.Class != q.Class {
			continue
		}
		value, _ := row.Fields.Get(where.Field)
		below := where.Is == wire.Prefix && strings.HasPrefix(placeOfRow(row), place)
		if (below || slices.Equal(value, where.Value)) && order(row, last) > 0 {
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, order)
	return rows[:min(len(rows), int(q.Limit))]
}

var endlessPage = slices.Repeat([]wire.DBObject{{DO: do.NewID(999, 1, 1)}}, pageRows)
