package repository

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// A row that a handler inserts or removes is an op like any other. Its record is not among the objects, and has only an id, a class and
// the unanswered writes. So these keep their order as those of an object do.

// isRow reports whether the op inserts or removes a row.
func (p Op) isRow() bool { return p.Kind == OpInsert || p.Kind == OpRemove }

// HasRows reports whether the write inserts or removes rows.
func (w *Write) HasRows() bool { return slices.ContainsFunc(w.Ops, Op.isRow) }

// InsertRow adds a new row to what the running handler does. It keeps values.
func (s *State) InsertRow(id do.ID, class *do.Class, values fields.Map) error {
	return s.addRow(id, class, Op{Kind: OpInsert, Class: class.Number(), Fields: values})
}

// RemoveRow adds the removal of a row to what the running handler does. The row must have the version, or with 0 the class.
func (s *State) RemoveRow(id do.ID, class *do.Class, version uint64) error {
	return s.addRow(id, class, Op{Kind: OpRemove, Class: class.Number(), Row: version})
}

func (s *State) addRow(id do.ID, class *do.Class, p Op) error {
	if err := s.CheckLoop("change row", id); err != nil {
		return err
	}
	a, err := s.Scheduler.Handler()
	if err == nil {
		err = s.OnlyFields()
	}
	if err == nil {
		err = s.NotInTick("insert and remove rows")
	}
	if err != nil {
		return err
	}
	i, named := a.rows[id]
	switch {
	case id.IsZero():
		return &wire.Error{Code: wire.CodeNoObject}
	case s.Objects[id] != nil:
		return clusterError{&wire.Error{Code: wire.CodeActive, Text: "its object is in the world: Unload it first, or use DeleteDisk"}}
	case named && i < len(a.ops) && a.ops[i].isRow() && a.ops[i].Object.ID == id:
		return clusterError{&wire.Error{Code: wire.CodeConflict, Text: "this handler has inserted or removed it already"}}
	}
	if p.Object = s.Writes.rows[id]; p.Object == nil {
		p.Object = &Object{s: s, profile: profile{ID: id, Class: class}}
	}
	if a.rows == nil {
		a.rows = make(map[do.ID]int)
	}
	a.copies = slices.DeleteFunc(a.copies, func(c handlerCopy) bool { return p.Kind == OpRemove && c.in.Object().ID() == id })
	a.rows[id], a.ops = len(a.ops), append(a.ops, p)
	return nil
}

// Reading names the rows that a request to the database is about: one, or all of a class.
type Reading struct {
	ID    do.ID
	Class *do.Class
	New   bool // daemons of the first bus protocol cannot decode the request
}

// AwaitRows waits until earlier handlers' insertions and removals of some rows are answered, so that a query finds what they did. If there
// are any, it is a save point.
func (s *State) AwaitRows(ctx context.Context, what string, r Reading) error {
	a, err := s.Scheduler.Handler()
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
	return a.sendAndWait(nil, w, &Waiter{what: what, ctx: ctx})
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
		if slices.ContainsFunc(r.Class.Ancestors(), func(c *do.Class) bool { return c.Name() == o.Class.Name() }) { // a removal may name a base class
			add(o)
		}
	}
}

// answerPatience is how long the States have to answer AskShard before the daemon counts as one of the first bus protocol.
const answerPatience = 5 * time.Second

var errOlderDaemon = clusterError{&wire.Error{
	Code: wire.CodeNotReady, Text: "no state server has answered that it supports Insert, Remove, Select, Count and Rank: upgrade the daemon if it is of an earlier release",
}}

// handshake returns a write that stands for the first answer to AskShard. What an older daemon could not decode follows it.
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
					ws.Refuse(f.Write, Refusal{Err: fmt.Errorf("repository: %w", errOlderDaemon)})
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
