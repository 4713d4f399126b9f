package aicore

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// The database takes each row once in a transaction. But a handler may cancel a message that it has sent, or change an
// alarm several times. Each of these is an op of its own, so that an Atomic can undo it. They are folded into one when
// they leave.

// RowMode says what an OpInsert or OpRemove expects of its row.
type RowMode uint8

// The modes. Only alarms have another than the first.
const (
	RowStrict    RowMode = iota // the id of an insertion is free, and the row of a removal exists
	RowAnyway                   // nothing: an insertion replaces the row
	RowIfAbsent                 // nothing: an insertion leaves an existing row as it is
	RowDelivered                // the version in Op.Row, if any. The removal counts as if it had come first
)

// rowIndex has the places of rows in the ops of a run. Ops may have been undone since, so each has to be checked.
type rowIndex struct {
	byID     map[do.ID][]int
	inserted map[*do.Object]int // the last insertion of each Go object
	repeats  bool               // some row has had several ops
	messages bool               // a message was sent after the insertion of a Go object

	lives   map[lifeOp]int // the places of creations and deletions; nil until findLife needs it
	indexed int            // how many ops lives knows of
}

// lifeOp names the creation or the deletion of an object.
type lifeOp struct {
	kind opKind
	id   do.ID
}

// fewOps is how many ops are searched faster than they are indexed.
const fewOps = 16

// findLife returns where a creation or a deletion was last seen in some ops. It may miss one that follows an undo.
func (index *rowIndex) findLife(ops []Op, wanted lifeOp) (i int, ok bool) {
	if index.lives == nil {
		index.lives = make(map[lifeOp]int)
	}
	for i := min(index.indexed, len(ops)); i < len(ops); i++ {
		if p := &ops[i]; p.Kind == OpCreate || p.Kind == OpDelete {
			index.lives[lifeOp{p.Kind, p.Object.ID}] = i
		}
	}
	index.indexed = len(ops)

	i, ok = index.lives[wanted]
	return i, ok && i < len(ops)
}

// HasRow reports whether the handler has inserted or removed a row since its last wait.
func (a *Handler) HasRow(id do.ID) bool { return a.lastOpOn(id) >= 0 }

// lastOpOn returns the index of the last op that inserts or removes a row, or -1.
func (a *Handler) lastOpOn(id do.ID) int {
	for _, i := range slices.Backward(a.rows.byID[id]) {
		if i < len(a.ops) && a.ops[i].isRow() && a.ops[i].Object.ID == id {
			return i
		}
	}
	return -1
}

// addRow appends an op that WriteRow has checked.
func (a *Handler) addRow(p Op) error {
	index, id := &a.rows, p.Object.ID
	if index.byID == nil {
		index.byID, index.inserted = make(map[do.ID][]int), make(map[*do.Object]int)
	}

	if p.of != nil {
		if err := a.keepMessageIDsOf(p.of); err != nil { // a loop may insert one Go object again and again
			return err
		}
		index.inserted[p.of] = len(a.ops)
	}
	index.messages = index.messages || (len(index.inserted) > 0 && p.sendsMessage())
	index.repeats = index.repeats || a.HasRow(id)
	index.byID[id] = append(index.byID[id], len(a.ops))
	a.ops = append(a.ops, p)
	return nil
}

// sendsMessage reports whether the op inserts a message that is no alarm.
func (p *Op) sendsMessage() bool {
	return p.Kind == OpInsert && p.Mode == RowStrict && messagerow.Is(p.Object.Class)
}

// foldsWith reports whether another op on the same row may follow.
func (p *Op) foldsWith(next *Op) bool {
	if p.sendsMessage() {
		return next.Kind == OpRemove && next.Class == p.Class
	}
	return p.Mode != RowStrict && next.Mode != RowStrict
}

// fold makes the op do what it and the next one do together.
func (p *Op) fold(next *Op) {
	switch {
	case p.sendsMessage(): // it is cancelled
		p.Kind = opNone
	case next.Mode == RowDelivered: // the method has found its alarm unset
		p.Mode, p.Row = RowAnyway, next.Row
	case next.Mode == RowIfAbsent && p.Kind == OpInsert:
	default:
		p.Kind, p.Mode, p.Fields = next.Kind, RowAnyway, next.Fields
	}
}

// foldRows leaves at most one of some ops for each row. It reuses their memory.
func (a *Handler) foldRows(ops []Op) []Op {
	if !a.rows.repeats {
		return ops
	}

	first := make(map[do.ID]*Op)
	for i := range ops {
		switch p := &ops[i]; {
		case !p.isRow():
		case first[p.Object.ID] == nil:
			first[p.Object.ID] = p
		default:
			first[p.Object.ID].fold(p)
			p.Kind = opNone
		}
	}
	return slices.DeleteFunc(ops, func(p Op) bool { return p.Kind == opNone })
}
