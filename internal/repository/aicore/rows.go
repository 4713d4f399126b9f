package aicore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// A row that a handler inserts or removes is an op like any other. Its record is not among the objects, and has only an
// id, a class and the unanswered writes. So these keep their order as those of an object do.

// isRow reports whether the op inserts or removes a row.
func (p Op) isRow() bool { return p.Kind == OpInsert || p.Kind == OpRemove }

// CreatesOrErases reports whether the op creates or deletes a persistent object.
func (p *Op) CreatesOrErases() bool {
	return (p.Kind == OpCreate || p.Kind == OpDelete) && p.Object.Class.Traits().Persistent
}

// HasRows reports whether the write inserts or removes rows.
func (w *Write) HasRows() bool { return slices.ContainsFunc(w.Ops, Op.isRow) }

// InsertRow adds a new row to what the running handler does. It keeps values, which are those of the Go object of, if
// that is not nil.
func (s *State) InsertRow(id do.ID, class *do.Class, values fields.Map, of *do.Object) error {
	return s.WriteRow(id, class, Op{Kind: OpInsert, Fields: values, of: of})
}

// Inserts reports whether the running handler has inserted a row since its last wait.
func (s *State) Inserts(id do.ID) bool {
	a := s.running()
	return a != nil && a.HasRow(id) && a.ops[a.lastOpOn(id)].Kind == OpInsert
}

// InsertedAs returns the id under which the running handler has inserted a Go object since its last wait, or zero.
func (s *State) InsertedAs(x *do.Object) do.ID {
	a := s.running()
	if a == nil {
		return do.ID{}
	}
	last, ok := a.rows.inserted[x]
	if !ok {
		return do.ID{}
	}

	for i := min(last, len(a.ops)-1); i >= 0; i-- { // the last insertion may have been undone
		if p := &a.ops[i]; p.of == x {
			if s.Objects[p.Object.ID] != nil {
				break
			}
			return p.Object.ID
		}
	}
	return do.ID{}
}

// Does reports whether the running handler has created or deleted an object since its last wait.
func (s *State) Does(kind opKind, id do.ID) bool {
	a := s.running()
	return a != nil && a.does(kind, id)
}

// does is Does for the handler.
func (a *Handler) does(kind opKind, id do.ID) bool {
	is := func(p Op) bool { return p.Kind == kind && p.Object.ID == id }
	if len(a.ops) > fewOps {
		if i, ok := a.rows.findLife(a.ops, lifeOp{kind, id}); ok && is(a.ops[i]) {
			return true
		}
	}
	return slices.ContainsFunc(a.ops, is)
}

// RemoveBareRow adds the removal of a row, but not of its alarms, to what the running handler does. The row must have
// the version, or with 0 the class.
func (s *State) RemoveBareRow(id do.ID, class *do.Class, version uint64) error {
	return s.WriteRow(id, class, Op{Kind: OpRemove, Row: version})
}

// WriteRow adds an OpInsert or OpRemove to what the running handler does. It fills in the op's object and class.
func (s *State) WriteRow(id do.ID, class *do.Class, p Op) error {
	if err := s.CheckLoop("change row", id); err != nil {
		return err
	}
	a, err := s.CurrentHandler()
	if err == nil {
		err = s.NotInTick("insert and remove rows")
	}
	if err != nil {
		return err
	}
	p.Class = class.Number()
	with := OpDelete
	if p.Kind == OpInsert {
		with = OpCreate
	}
	switch {
	case id.IsZero():
		return &wire.Error{Code: wire.CodeNoObject}
	case s.Objects[id] != nil && !s.Does(with, id):
		return clusterError{&wire.Error{
			Code: wire.CodeActive, Text: "its object is in the world: Delete it first, in the same handler",
		}}
	case a.HasRow(id) && !a.ops[a.lastOpOn(id)].foldsWith(&p):
		a.message.noteClash()
		return clusterError{
			&wire.Error{Code: wire.CodeConflict, Text: "this handler has inserted or removed it already"},
		}
	}
	if p.Object = s.Writes.rows[id]; p.Object == nil || p.Object.Instance != nil {
		p.Object = &Object{s: s, Record: repository.Record{ID: id, Class: class}}
	}
	if p.Kind == OpRemove && !s.InTransaction { // the function of a transaction may run again
		a.copies.forget(func(x *do.Object) bool { return x.ID() == id })
	}
	return a.addRow(p)
}

// TakenRows are the insertions and removals that the function of a transaction has made, and what it has started. They
// belong to that transaction, and not to the handler's other changes.
type TakenRows struct {
	Ops    []Op
	copies []handlerCopy // of the inserted objects
	starts starts
}

// TakeRows runs the function of a transaction, and takes the rows that it inserts and removes away from the handler,
// also if it fails or panics.
func (a *Handler) TakeRows(fn func() error) (rows TakenRows, err error) {
	before, mark := len(a.ops), a.markStarts()
	defer func() {
		rows.starts = a.takeStarts(mark)
		rows.Ops = a.foldRows(slices.Clone(a.ops[before:]))
		a.ops = a.ops[:before]

		inserted := make(map[*do.Object]bool, len(rows.Ops))
		for i := range rows.Ops {
			inserted[rows.Ops[i].of] = true
		}
		a.copies.list = slices.DeleteFunc(a.copies.list, func(c handlerCopy) bool {
			if inserted[c.in.Object()] {
				rows.copies = append(rows.copies, c)
			}
			return inserted[c.in.Object()]
		})
	}()

	if err := fn(); err != nil {
		return rows, err
	}
	return rows, a.keepMessageIDs()
}

// Transacted is called when a transaction was committed, or err says that its outcome is unknown. Its inserted objects
// are compared when the handler ends, like any others.
func (a *Handler) Transacted(rows *TakenRows, err error) {
	a.copies.add(rows.copies...)
	a.starts.list = append(a.starts.list, rows.starts.list...)
	rows.starts = starts{}

	a.notePaid()
	a.NoteStored("called Transact")
	a.noteSettled(true, err)
}

// Discard takes back what the function of a transaction has started, unless Transacted was called.
func (a *Handler) Discard(rows *TakenRows) {
	a.dropStarts(&rows.starts)
}

// Reading names the rows that a request to the database is about: one, or all of a class.
type Reading struct {
	ID    do.ID
	Class *do.Class
	// Shards makes the request wait until a State has said which partitions it has.
	Shards bool
}

// AwaitRowWrites waits until earlier handlers' insertions and removals of some rows are answered, so that a query finds
// what they did. If there are any, it is a save point.
func (s *State) AwaitRowWrites(ctx context.Context, what string, r Reading) error {
	a, err := s.CurrentHandler()
	if err != nil || a.tick != nil { // the request says that it cannot wait
		return nil
	}
	w := &Write{order: order{reads: &r}}
	if len(s.Writes.predecessorsOf(w)) == 0 {
		return nil
	}
	if err := a.SavePoint(); err != nil {
		return err
	}
	return a.sendAndWait(nil, w, &loop.Waiter{What: what, Context: ctx})
}

// rowWrites adds the writes that a request must not overtake.
func (ps *predecessors) rowWrites(rows map[do.ID]*Object, r *Reading) {
	add := func(o *Object) {
		for _, x := range o.Unanswered {
			ps.add(x, false)
		}
	}
	if o := rows[r.ID]; o != nil {
		add(o)
	}
	if r.Class == nil {
		return
	}
	for _, o := range rows {
		if slices.ContainsFunc(r.Class.Ancestors(), func(c *do.Class) bool { return c.Name() == o.Class.Name() }) {
			// a removal may name a base class
			add(o)
		}
	}
}

// answerPatience is how long a request waits for the first answer to AskShard.
const answerPatience = 5 * time.Second

var errNoStateServer = clusterError{&wire.Error{Code: wire.CodeNotReady, Text: "no state server has answered"}}

// handshake returns a write that stands for the first answer to AskShard. A request that goes to each shard follows it.
func (ws *writes) handshake() *Write {
	if ws.greeting == nil {
		w := new(Write)
		ws.greeting = w
		ws.s.Shards.Ask() // the States may have started after the last question
		ws.s.Timers.After(answerPatience, func() {
			if w.Settled {
				return
			}
			ws.greeting = nil
			for _, f := range w.followers {
				if !f.Settled {
					ws.Refuse(f.Write, Refusal{Err: fmt.Errorf("repository: %w", errNoStateServer)})
				}
			}
		})
	}
	return ws.greeting
}

// LearnShard takes the answer of a State to AskShard.
func (s *State) LearnShard(b *wire.Shard) {
	s.Shards.learn(b)
	if w := s.Writes.greeting; w != nil {
		s.Writes.greeting = nil
		s.Writes.Settle(w, nil)
	}
}
