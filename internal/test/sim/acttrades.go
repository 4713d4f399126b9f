package sim

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// This file has the actions on purses: AIs activate and unload them, write notes, and trade between any of them.

// mostPurses is the largest number of purses.
const mostPurses = 6

// makePurses stores some purses.
func (a *process) makePurses() {
	w := a.w
	for range 2 {
		n := len(w.trades.purses)
		if n >= mostPurses {
			return
		}
		id := w.newID(0, "purse")
		w.trades.purses, w.ids = append(w.trades.purses, id), append(w.ids, id)
		p := made[purseHere](a)
		p.Gold = purseGold
		for i := range purseItems {
			p.Items = append(p.Items, uint16(n*purseItems+i))
		}
		a.try("store", func(ctx context.Context) error {
			_, err := a.ai.Stored(ctx, p, aicore.Place{ID: id})
			return err
		})
	}
}

// tradeSomething performs one random action on purses.
func (a *process) tradeSomething() {
	w := a.w
	if len(w.trades.purses) < 2 {
		return
	}
	id := pick(w, w.trades.purses)
	note := w.word("n")
	switch n := w.rand.IntN(20); {
	case n < 4:
		a.try("purse", func(ctx context.Context) error {
			if _, here := a.ai.Find(id).(*purseHere); here && w.chance(30) {
				return a.ai.Unload(ctx, id)
			}
			_, err := a.ai.Activate(ctx, id, aicore.Place{At: w.somewhere()}, nil)
			return err
		})
	case n < 6:
		if p, here := a.ai.Find(id).(*purseHere); here {
			p.Note = note
			a.attempt("note", p.Save())
			return
		}
		f := w.schema.Class("Purse").FieldByName("Note")
		set := fields.MapOf(fields.Pair{Number: f.Number, Value: fields.AppendString(nil, note)})
		w.tool.asTool(do.ObjectChannel(id), &wire.SetFields{DO: id, Fields: set})
	case n < 8:
		w.tool.askTwice()
	default:
		a.trade()
	}
}

// askTwice repeats the request for a transaction, or asks for its outcome, from a process that knows its id. The transaction
// must still be done only once.
func (w *tool) askTwice() {
	if len(w.trades.order) == 0 {
		return
	}
	t := pick(w, w.trades.order[max(0, len(w.trades.order)-3):])
	to := do.Control(do.RoleDatabase)
	// Not while a dead coordinator may have left it in the database's hands: then a refusal is not the last word.
	if w.chance(50) || t.committed == 0 && (t.refused || t.role != w.db) || w.now-t.at < 200*ms {
		w.asTool(to, &wire.DBOutcome{Tx: t.tx})
		return
	}
	w.asTool(to, &wire.DBTransact{Tx: t.tx, Parts: t.body})
}

// trade moves gold and things between purses. It may fail.
func (a *process) trade() {
	w := a.w
	var ids []do.ID
	for range 2 + w.rand.IntN(2) {
		if id := pick(w, w.trades.purses); !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	if len(ids) < 2 {
		return
	}
	w.trades.numbers++
	number := w.trades.numbers
	amount := w.rand.Int64N(60)
	fails := w.chance(5)
	a.try("trade", func(ctx context.Context) error {
		var list []*Purse
		var objects []*do.Object
		for _, id := range ids {
			p, err := a.purse(ctx, id)
			if err != nil {
				return err
			}
			list, objects = append(list, p), append(objects, &p.Object)
		}
		err := a.ai.Transact(ctx, func() error {
			from, to := list[0], list[1]
			if from.Gold < amount || fails {
				return errNo
			}
			from.Gold -= amount
			to.Gold += amount
			if n := len(from.Items); n > 0 {
				to.Items = append(slices.Clone(to.Items), from.Items[n-1])
				from.Items = slices.Clone(from.Items[:n-1])
			}
			for _, p := range list {
				p.Last = number
			}
			return nil
		}, objects)
		w.trades.toldAI(a, number, err)
		return err
	})
}

// purse returns a purse from memory or from its row.
func (a *process) purse(ctx context.Context, id do.ID) (*Purse, error) {
	if x, here := a.ai.Find(id).(*purseHere); here {
		return &x.Purse, nil
	}
	b, err := a.request(ctx, "load", do.Control(do.RoleDatabase), &wire.DBGet{DO: id})
	if err != nil {
		return nil, err
	}
	row, ok := b.(*wire.DBObject)
	if !ok {
		return nil, fmt.Errorf("sim: load %s: %w: a %s", id, errNo, b.Type())
	}
	p := do.New[Purse]()
	in, err := do.Bind(p)
	if err != nil {
		return nil, err
	}
	in.Attach(id, nil, nil)
	for it := row.Fields.Iter(); it.Next(); {
		if _, _, err := in.Apply(it.Number(), it.Value()); err != nil {
			return nil, err
		}
	}
	return p, nil
}
