package sim

import (
	"context"
	"errors"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Letter is a row that is never active. Handlers and ticks insert it with gold from a coffer, and several at once remove it and pay its gold
// into coffers. Its gold counts in the sum of the coffers' rows after each write.
type Letter struct {
	do.Object
	Box   do.ID  `do:"required,db,index"` // the first of the coffers that it belongs to
	Gold  int64  `do:"required,db"`
	Stamp string `do:"db,unique,nocase,max=16"`
}

// letter is what an AI knows of one.
type letter struct {
	id      do.ID
	version uint64
	gold    int64
}

// mail sends a letter, or has some handlers take the same one.
func (c *coffers) mail(a *process) {
	if a.w.chance(50) {
		c.send(a)
		return
	}
	a.try("letters", func(ctx context.Context) error {
		found, err := c.letters(ctx, a)
		if len(found) == 0 {
			return err
		}
		l := pick(a.w, found)
		for range 1 + a.w.rand.IntN(3) {
			c.take(a, l)
		}
		return nil
	})
}

// send inserts a letter. Some stamps are taken, in another case, and some are never accepted.
func (c *coffers) send(a *process) {
	w := a.w
	from, gold, stamp, fails := pick(w, c.ids), 1+w.rand.Int64N(9), w.word("t"), w.chance(10)
	if w.chance(20) {
		stamp = pick(w, []string{"é", "É", "ß", "SS"})
	}
	var id do.ID
	a.task(func(context.Context) (err error) {
		x, _ := a.ai.Find(from).(*cofferAI)
		if x == nil {
			return errNo
		}
		if id, err = c.post(a, x, gold, stamp); err == nil && fails {
			return errNo
		}
		return err
	}, func(err error) {
		a.toldTaken(stamp, err)
		if err == nil {
			w.count.LettersSent++
			c.known = append(c.known, letter{id, 1, gold})
		}
		a.attempt("send a letter", err)
	})
}

func (c *coffers) post(a *process, from *cofferAI, gold int64, stamp string) (do.ID, error) {
	l := do.New[Letter]()
	l.Box, l.Gold, l.Stamp = c.ids[0], gold, stamp
	from.Gold -= gold
	return a.ai.Insert(l)
}

// take removes a letter and pays its gold. Only one handler may be told that it did.
func (c *coffers) take(a *process, l letter) {
	w, to := a.w, pick(a.w, c.ids)
	a.task(func(context.Context) error {
		x, _ := a.ai.Find(to).(*cofferAI)
		if x == nil {
			return errNo
		}
		return open(a, x, l)
	}, func(err error) {
		switch {
		case err == nil && c.taken[l.id]:
			w.problem("%s was taken twice", w.nameOf(l.id))
		case err == nil:
			c.taken[l.id] = true
			w.count.LettersTaken++
		case errors.Is(err, wire.CodeConflict):
			w.count.LettersInConflict++
		}
		a.attempt("take a letter", err)
	})
}

func open(a *process, to *cofferAI, l letter) error {
	to.Gold += l.gold
	return a.ai.RemoveRow(l.id, a.ai.Schema().Class("Letter"), l.version)
}

// letters asks the database for some.
func (c *coffers) letters(ctx context.Context, a *process) (found []letter, err error) {
	class := a.ai.Schema().Class("Letter")
	if err := a.ai.AwaitRows(ctx, "letters", repository.Reading{Class: class, New: true}); err != nil {
		return nil, err
	}
	b, err := a.ai.Request(ctx, "letters", do.Control(do.RoleDatabase), func(n uint32) wire.Body {
		where := wire.DBCondition{Field: class.FieldByName("Box").Number, Is: wire.Equal, Value: fields.AppendBin(nil, c.ids[0][:])}
		return &wire.DBSelect{Context: n, Class: class.Number(), Where: []wire.DBCondition{where}, Limit: 5}
	})
	if rows, ok := b.(*wire.DBFound); ok {
		for _, row := range rows.Objects {
			gold, _, _ := fields.ReadInt(valueOf(row.Fields, class.FieldByName("Gold")))
			found = append(found, letter{row.DO, row.Row, gold})
		}
	}
	return found, err
}

// tickLetters sends or takes a letter inside Atomic, and tries the same outside of it.
func (c *coffers) tickLetters(ctx context.Context, a *process, x *cofferAI) {
	w := a.w
	act := func(context.Context) error {
		_, err := c.post(a, x, 1+w.rand.Int64N(9), strings.ToUpper(w.word("t")))
		return err
	}
	if n := len(c.known); n > 0 && w.chance(50) {
		l := c.known[n-1]
		c.known, act = c.known[:n-1], func(context.Context) error { return open(a, x, l) }
	}
	if !w.chance(15) {
		a.attempt("mail in a tick", repository.Atomic(ctx, act))
		return
	}
	w.count.TicksForged++
	if err := act(ctx); err == nil {
		w.problem("%s inserts or removes a letter in a tick", a.name)
	}
}

// goldInLetters adds up the rows of the letters that belong to some coffers.
func (b *witness) goldInLetters(ctx context.Context, s *do.Schema, c *coffers) (sum int64) {
	class := s.Class("Letter")
	op := database.Op{Kind: database.OpFind, Class: class, Field: class.FieldByName("Box").Number, Value: fields.AppendBin(nil, c.ids[0][:]), All: true}
	for {
		got, err := b.Memory.Do(ctx, s, []database.Op{op})
		if err != nil || got[0].Err != nil {
			b.w.problem("the letters cannot be read: %v %v", err, got)
			return sum
		}
		for _, row := range got[0].Rows {
			gold, _, _ := fields.ReadInt(valueOf(row.Fields, class.FieldByName("Gold")))
			sum, op.After = sum+gold, row.ID
		}
		if len(got[0].Rows) < database.MaxPage {
			return sum
		}
	}
}
