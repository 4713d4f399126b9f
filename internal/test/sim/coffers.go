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
	do.Object
	Gold  int64  `do:"required,db,broadcast"`
	Dust  uint32 `do:"required,broadcast,airecv"`
	Seal  string `do:"db,unique,max=16"`
	Label string `do:"db,max=16"`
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
}

// payFromCoffer pays from one coffer to another, and at times to a third.
func (a *process) payFromCoffer() {
	if a.coffers == nil {
		a.coffers = &coffers{stored: map[do.ID]bool{}, busy: map[do.ID]bool{}, taken: map[do.ID]bool{}}
		a.w.coffers = append(a.w.coffers, a.coffers)
	}
	c := a.coffers
	c.fill(a)
	for range 3 {
		c.pay(a)
	}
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

// pay pays from one of the coffers to two others, or from one to another while a third gets a new seal.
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
			at[1].Gold += amount
			at[2].Gold -= amount
			return nil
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
	for _, id := range c.ids {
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
			_, err := a.ai.Activate(ctx, id, aicore.Place{}, nil)
			return err
		})
	}
}

// readCoffers adds up the rows after something was written.
func (b *witness) readCoffers(ctx context.Context, s *do.Schema) {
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
		}
		if want := int64(len(c.ids)) * cofferGold; sum != want {
			b.w.problem("the rows of %s and others have %d gold, and should have %d", b.w.nameOf(c.ids[0]), sum, want)
		}
	}
}
