package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/repository/loop"
	"github.com/otpd/otpd/wire"
)

// This file checks transactions over several objects, whatever dies meanwhile. Each is done once or not at all, as its asker was
// told. The totals of gold and of things never change. The values are broadcast once if it was done, and never otherwise.

// trade is one transaction over purses. It sets the field Last to its number.
type trade struct {
	number    uint64
	tx        do.ID
	body      []wire.DBPart
	parts     []do.ID // that it sets something of
	asker     do.Channel
	role      *databaseRole // the first coordinator
	at        int64
	again     bool // it was asked for more than once
	asked     int  // questions without an answer
	committed int  // its position among all committed trades; 0: not committed
	refused   bool // it was reported as not done
	told      map[do.ID]bool
}

// trades has all transactions of the run.
type trades struct {
	w         *world
	purses    []do.ID // made, or tried to be
	byTx      map[do.ID]*trade
	byNumber  map[uint64]*trade
	order     []*trade
	questions map[question]*trade
	numbers   uint64
	done      int
}

// The purses that are made begin with these.
const (
	purseGold  = 100
	purseItems = 2
)

// witness is the database backend. It checks the rows after each write.
type witness struct {
	*database.Memory
	ledgerCalls int

	w           *world
	losesCommit bool // the answer to the next commit is lost
}

// Do does the operations, and looks at the transactions among them.
func (b *witness) Do(ctx context.Context, s *do.Schema, ops []database.Op) ([]database.Result, error) {
	results, err := b.Memory.Do(ctx, s, ops)
	if err != nil {
		return results, err
	}
	wrote := false
	for i := range ops {
		if ops[i].Kind == database.OpTransact && results[i].Err == nil && results[i].Committed {
			b.w.trades.commit(ops[i].ID)
		}
		wrote = wrote || ops[i].Kind == database.OpTransact || ops[i].Kind == database.OpSet || ops[i].Kind == database.OpGroup
	}
	if wrote {
		b.readDiaries(ctx, s)
		b.readCoffers(ctx, s)
		b.w.trades.audit(ctx, b.Memory, s)
		if t := b.w.town; t != nil && t.annex != nil {
			t.annex.written(s)
		}
		if b.losesCommit {
			b.losesCommit = false
			return results, database.ErrUnavailable
		}
	}
	return results, nil
}

// commit records that a transaction is committed.
func (l *trades) commit(tx do.ID) {
	t := l.byTx[tx]
	switch {
	case t == nil: // of a bundle
		l.w.count.BundlesRecorded++
	case t.refused:
		l.w.problem("trade %d was done, after somebody was told that it never is", t.number)
	case t.committed == 0:
		l.done++
		t.committed = l.done
		l.w.count.TradesCommitted++
		l.w.perhapsCrash(t)
	}
}

// audit checks the rows: nothing may be lost or duplicated, and no trade may be half done.
func (l *trades) audit(ctx context.Context, b *database.Memory, s *do.Schema) {
	class := s.Class("Purse")
	if class == nil {
		return
	}
	ops := make([]database.Op, len(l.purses))
	for i, id := range l.purses {
		ops[i] = database.Op{Kind: database.OpGet, ID: id, All: true}
	}
	results, err := b.Do(ctx, s, ops)
	if err != nil {
		return
	}
	var gold, want int64
	var items, all []uint64
	last := map[do.ID]uint64{}
	for i := range results {
		if results[i].Err != nil {
			continue // there is no such row
		}
		p := readPurse(class, results[i].Fields)
		last[l.purses[i]] = p.Last
		gold, want = gold+p.Gold, want+purseGold
		for _, x := range p.Items {
			items = append(items, uint64(x))
		}
		for n := range uint64(purseItems) {
			all = append(all, uint64(i)*purseItems+n)
		}
	}
	slices.Sort(items)
	if gold != want {
		l.w.problem("the rows have %d gold, and should have %d", gold, want)
	}
	if !slices.Equal(items, all) {
		l.w.problem("the rows have the things %v, and should have %v", items, all)
	}
	for _, id := range l.purses {
		if n := last[id]; n != 0 && (l.byNumber[n] == nil || l.byNumber[n].committed == 0) {
			l.w.problem("the row of %s has trade %d, which was not done", l.w.nameOf(id), n)
		}
	}
}

// readPurse reads the values of a purse.
func readPurse(class *do.Class, m fields.Map) (p Purse) {
	if v := valueOf(m, class.FieldByName("Gold")); v != nil {
		p.Gold, _, _ = fields.ReadInt(v)
	}
	if v := valueOf(m, class.FieldByName("Last")); v != nil {
		p.Last, _, _ = fields.ReadUint(v)
	}
	if v := valueOf(m, class.FieldByName("Items")); v != nil {
		n, rest, _ := fields.ReadArrayHeader(v)
		for range n {
			var x uint64
			x, rest, _ = fields.ReadUint(rest)
			p.Items = append(p.Items, uint16(x))
		}
	}
	return p
}

// observe checks all messages about transactions, and all values that transactions set.
func (l *trades) observe(m wire.Message) {
	switch b := m.Body.(type) {
	case *wire.DBTransact:
		if l.questions[question{m.From, b.Context}] == nil { // else the database role passes it on
			l.ask(m, b)
		}
	case *wire.Done:
		if t := l.answered(m, b.Context); t != nil && t.committed == 0 {
			l.w.problem("who asked for trade %d was told that it is done, and it is not", t.number)
		}
	case *wire.Failed:
		if t := l.answered(m, b.Context); t != nil {
			l.w.count.TradesRefused++
			if !t.again {
				l.never(t) // else it is about one of the attempts
			}
		}
	case *wire.DBDecided:
		t := l.byTx[b.Tx]
		switch {
		case t == nil:
		case !b.Committed:
			l.never(t)
		case t.committed == 0:
			l.w.problem("somebody was told that trade %d was done, and it is not", t.number)
		}
	case *wire.Update:
		l.update(b)
	}
	for _, e := range entriesOf(m.Body) {
		l.entry(&e)
	}
}

// ask records a request for a transaction, which may not be the first one.
func (l *trades) ask(m wire.Message, b *wire.DBTransact) {
	class := l.w.schema.Class("Purse")
	t := l.byTx[b.Tx]
	if t == nil {
		t = &trade{role: l.w.db, at: l.w.now, tx: b.Tx, asker: m.From, body: b.Parts, told: map[do.ID]bool{}}
		for i := range b.Parts {
			if b.Parts[i].Fields.Len() > 0 {
				t.parts = append(t.parts, b.Parts[i].DO)
				t.number = readPurse(class, b.Parts[i].Fields).Last
			}
		}
		l.byTx[b.Tx], l.byNumber[t.number] = t, t
		l.order = append(l.order, t)
	} else {
		t.again = true
	}
	t.asked++
	l.questions[question{m.From, b.Context}] = t
	l.w.perhapsCrash(t)
}

// answered returns the transaction that an answer of the database belongs to, or nil.
func (l *trades) answered(m wire.Message, context uint32) *trade {
	if m.From != do.Control(do.RoleDatabase) {
		return nil
	}
	q := question{m.To[0], context}
	t := l.questions[q]
	if t != nil {
		delete(l.questions, q)
		t.asked--
	}
	return t
}

// never records that a trade was reported as not done.
func (l *trades) never(t *trade) {
	if t.refused = true; t.committed != 0 {
		l.w.problem("somebody was told that trade %d was not done, and it is", t.number)
	}
}

// update checks a broadcast: the values of a transaction are sent after it was done, and only once.
func (l *trades) update(b *wire.Update) {
	if !slices.Contains(l.purses, b.DO) {
		return
	}
	p := readPurse(l.w.schema.Class("Purse"), b.Fields)
	if p.Last == 0 {
		return
	}
	t := l.byNumber[p.Last]
	switch {
	case t == nil || t.committed == 0:
		l.w.problem("%s broadcasts trade %d, which was not done", l.w.nameOf(b.DO), p.Last)
	case t.told[b.DO]:
		l.w.problem("%s broadcasts trade %d twice", l.w.nameOf(b.DO), p.Last)
	default:
		t.told[b.DO] = true
		l.w.count.TradesBroadcast++
	}
}

// entry checks that no entry has values of a transaction that was not done.
func (l *trades) entry(e *wire.Entry) {
	if !slices.Contains(l.purses, e.DO) {
		return
	}
	if n := readPurse(l.w.schema.Class("Purse"), e.Fields).Last; n != 0 && (l.byNumber[n] == nil || l.byNumber[n].committed == 0) {
		l.w.problem("%s is shown with trade %d, which was not done", l.w.nameOf(e.DO), n)
	}
}

// open returns the number of trades with an unanswered request.
func (l *trades) open() (n int) {
	for _, t := range l.order {
		if t.asked > 0 {
			n++
		}
	}
	return n
}

// told checks what the AI that asked was told at last.
func (l *trades) toldAI(a *process, number uint64, err error) {
	t := l.byNumber[number]
	switch {
	case t == nil: // the request was never sent
	case err == nil && t.committed == 0:
		l.w.problem("%s believes that trade %d was done", a.name, number)
	case err == nil:
	case errors.Is(err, wire.CodeUnknown), errors.Is(err, loop.ErrClosed):
		l.w.count.TradesUnknown++
	case t.committed != 0 && !t.again:
		l.w.problem("%s believes that trade %d was not done: %v", a.name, number, err)
	}
}

// What follows are the actions on purses: AIs activate and unload them, write notes, and trade between any of them.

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
	in, err := binding.Bind(p)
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
