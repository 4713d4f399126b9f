package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// Coffer is stored, and handlers change it without regard to the database. After each write, the rows of an AI's coffers and letters have all of
// the gold: the effects of one handler are written as a whole, in whatever partitions they lie, and whoever dies.
type Coffer struct {
	do.Object `do:"manualrow"`
	Gold      int64  `do:"required,db,ledger,broadcast"`
	Dust      uint32 `do:"required,broadcast,airecv"`
	Seal      string `do:"ram,db,unique,max=16"`
	Label     string `do:"ram,db,max=16"`

	Turns uint64                   `do:"required,db"` // see answers.go
	Turn  do.Call[Turning, uint64] `do:"clsend"`
}

const cofferGold = 100

type cofferAI struct {
	Coffer
	life
}

// untaken is what no text in the database may contain.
const untaken = "bad"

// constraint is what somebody has added to the tables.
func (w *world) constraint(f *do.Field, value []byte) error {
	if f.Type.Kind() != fields.KindString || !bytes.Contains(value, []byte(untaken)) {
		return nil
	}
	w.count.RowsRefused++
	return fmt.Errorf("%w: a constraint on %s", database.ErrValue, f)
}

// toldTaken judges what an AI hears of a text that the database must have.
func (a *process) toldTaken(text string, err error) {
	if err == nil && strings.Contains(text, untaken) {
		a.w.problem("%s is told that the database has %q, which it never takes", a.name, text)
	}
}

// coffers are those of one AI.
type coffers struct {
	ids    []do.ID
	stored map[do.ID]bool
	busy   map[do.ID]bool // being made, or brought back after the death of a State
	known  []letter       // that were sent, for ticks to take
	taken  map[do.ID]bool // letters whose taker was told so

	turns map[do.ID]uint64 // the most that each row has had
}

// payFromCoffer pays from one coffer to another, and at times to a third.
func (a *process) payFromCoffer() {
	if a.coffers == nil {
		a.coffers = &coffers{stored: map[do.ID]bool{}, busy: map[do.ID]bool{}, taken: map[do.ID]bool{}}
		a.coffers.turns = map[do.ID]uint64{}
		a.w.coffers = append(a.w.coffers, a.coffers)
	}
	c := a.coffers
	c.fill(a)
	for range 3 {
		c.pay(a)
	}
	c.turn(a)
	if a.w.chance(5) {
		c.tax(a)
	}
	if a.w.chance(40) {
		c.mail(a)
	}
}

// tax takes gold from all coffers in one handler.
func (c *coffers) tax(a *process) {
	a.try("tax", func(context.Context) error {
		till, _ := a.ai.Find(c.ids[0]).(*cofferAI)
		for _, id := range c.ids {
			if x, _ := a.ai.Find(id).(*cofferAI); x != nil && till != nil {
				x.Gold--
				till.Gold++
			}
		}
		return nil
	})
}

// pay pays from one of the coffers to two others. The payer may get a new seal with that.
func (c *coffers) pay(a *process) {
	w := a.w
	from, to, third := pick(w, c.ids), pick(w, c.ids), pick(w, c.ids)
	if w.opts.Payments && w.chance(50) {
		to = c.ids[0] // a till, so that the payments of many rows build on each other
	}
	amount := 1 + w.rand.Int64N(9)
	seal := ""
	if from != to && from != third && w.chance(20) {
		seal = w.word("s")
	}
	label := w.word("l")
	a.task(func(context.Context) error {
		var at [3]*cofferAI
		for i, id := range [...]do.ID{from, to, third} {
			if at[i], _ = a.ai.Find(id).(*cofferAI); at[i] == nil {
				return errNo
			}
		}
		at[0].Label = label
		if seal != "" {
			at[0].Seal = seal
		}
		at[0].Gold -= 2 * amount
		at[1].Gold += amount
		at[2].Gold += amount
		return nil
	}, func(err error) {
		a.toldTaken(seal, err)
		if err == nil {
			w.count.CoffersPaid++
			if seal != "" {
				w.count.Unique++
			}
		}
		a.attempt("pay", err)
	})
}

// fill makes a coffer in each partition, or ten in a world of payments. They are made side by side, or a crash would always come first.
func (c *coffers) fill(a *process) {
	n := do.Partition(partitions)
	if a.w.opts.Payments {
		n *= 10
	}
	for i := do.Partition(len(c.ids)); i < n; i++ {
		c.ids = append(c.ids, a.w.newID(i%partitions+1, "coffer"))
	}
	for i, id := range c.ids {
		if c.busy[id] || a.ai.Find(id) != nil {
			continue
		}
		c.busy[id] = true
		a.try("coffer", func(ctx context.Context) error {
			defer delete(c.busy, id)
			if !c.stored[id] {
				x := made[cofferAI](a)
				x.Gold = cofferGold
				if _, err := a.ai.Stored(ctx, x, aicore.Place{ID: id}); err != nil && !errors.Is(err, wire.CodeExists) {
					return err
				}
				c.stored[id] = true
			}
			// The row of one that was lost must have what the others were paid from it.
			if i%2 == 1 { // its State may unload this one
				_, err := a.ai.Open(ctx, id, "Coffer")
				return err
			}
			_, err := a.ai.Activate(ctx, id, aicore.Place{}, nil)
			return err
		})
	}
}

// readCoffers adds up the rows after something was written.
func (b *witness) readCoffers(ctx context.Context, s *do.Schema) {
	entered := b.goldInLedger(ctx)
	for _, c := range b.w.coffers {
		sum := b.goldInLetters(ctx, s, c)
		for _, id := range c.ids {
			if !c.stored[id] { // nobody has paid with it
				sum += cofferGold
				continue
			}
			got, err := b.Memory.Do(ctx, s, []database.Op{{Kind: database.OpGet, ID: id, All: true}})
			if err != nil || got[0].Err != nil {
				b.w.problem("%s has no row: %v %v", b.w.nameOf(id), err, got)
				return
			}
			gold, _, _ := fields.ReadInt(valueOf(got[0].Fields, b.w.schema.Class("Coffer").FieldByName("Gold"))) // it may be below zero
			sum += gold
			c.turns[id] = max(c.turns[id], b.w.valueIn("Coffer", "Turns", got[0].Fields))
			if entered != nil && entered[id] != gold {
				b.w.problem("%s has %d gold, and %d by the ledger", b.w.nameOf(id), gold, entered[id])
			}
		}
		if want := int64(len(c.ids)) * cofferGold; sum != want {
			b.w.problem("the rows of %s and others have %d gold, and should have %d", b.w.nameOf(c.ids[0]), sum, want)
		}
	}
}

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
	if err := a.ai.AwaitRows(ctx, "letters", aicore.Reading{Class: class}); err != nil {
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

// tickLetters sends or takes a letter inside Atomic, or outside of it, which only a visit may. It returns the error
// that a visit has to fail with.
func (c *coffers) tickLetters(ctx context.Context, a *process, x *cofferAI, isVisit bool) error {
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
		a.attempt("mail in a tick", aicore.Atomic(ctx, act))
		return nil
	}
	if isVisit {
		return act(ctx)
	}

	w.count.TicksForged++
	if err := act(ctx); err == nil {
		w.problem("%s inserts or removes a letter in a tick", a.name)
	}
	return nil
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
