package aicore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// A State sends the update of a change before the answer, but to another process. So the writer can have its answer, and tell a player,
// while the update is still on its way here. Transact must see such a change, and therefore makes a round trip to the States of its
// objects: their answers come behind their updates.

// prepare runs fn on current values. Unless it fails, t has the changes afterwards, and its objects are in doubt.
func (ts *transactions) prepare(ctx context.Context, h *repository.Activity, t *transaction, fn func() error) error {
	refused := ts.collect(h, t, fn)
	// A wait would send what fn has changed of objects that are not in the transaction.
	if ts.a.Shards.Answered() && !h.HasChanges() {
		ts.doubt(t)
		err := ts.catchUp(ctx, h, t, refused != nil)
		ts.decided(t, false)
		switch {
		case err != nil && refused == nil:
			return err
		case err == nil && slices.ContainsFunc(t.parts, func(p transactionPart) bool { return len(p.news) > 0 }):
			refused = ts.collectAgain(h, t, fn)
		}
		if refused != nil {
			return awaitDoubts(h, refused)
		}
	}
	if refused == nil {
		ts.doubt(t)
	}
	return refused
}

// awaitDoubts returns err when no object of the handler is in doubt. The game may compare fn's error with ==.
func awaitDoubts(h *repository.Activity, err error) error {
	if closed := h.AwaitDoubts(); closed != nil {
		return errors.Join(err, closed)
	}
	return err
}

// collectAgain runs fn on the values that have arrived. If it changes one of them, the handler may have checked the old value before it
// called Transact. So that is a conflict, after which the handler runs again if it can.
func (ts *transactions) collectAgain(h *repository.Activity, t *transaction, fn func() error) error {
	for i := range t.parts {
		p := &t.parts[i]
		*p = transactionPart{in: p.in, id: p.id, where: wire.DBPart{DO: p.id}, news: p.news}
	}
	if err := ts.collect(h, t, fn); err != nil {
		return err
	}
	for _, p := range t.parts {
		for _, f := range p.news {
			if p.Changes(f.Class, f.Number) {
				return h.Outdated(f.String())
			}
		}
	}
	return nil
}

// catchUp waits until the objects of this process have all changes that were answered. If fn has refused, the database will not compare
// the loaded rows, so that is done here.
func (ts *transactions) catchUp(ctx context.Context, h *repository.Activity, t *transaction, refused bool) (err error) {
	a := ts.a
	asked, again := map[do.Partition]bool{}, refused && h.Repeatable()
	h.AwaitsTransaction = true
	h.Query(func() {
		for i := 0; i < len(t.parts) && err == nil; i++ {
			p := &t.parts[i]
			to, shard := do.ObjectChannel(p.id), a.Shards.Of(p.id)
			switch here := p.o != nil && p.o.Instance == p.in; {
			case a.Delivery(to) == repository.NotSent: // the transaction says so
			case here && !asked[shard]:
				asked[shard] = true
				err = a.ask(ctx, "transact "+p.id.String(), to, func(c uint32) wire.Body { return &wire.GetActivated{Context: c, DO: p.id} })
			case !here && again:
				ts.checkRow(ctx, h, p)
			}
		}
	})
	h.AwaitsTransaction = false
	if unsure(err) {
		return fmt.Errorf("repository: transact: %w: nothing was done: %w", &wire.Error{Code: wire.CodeTimeout}, repository.NotDone(err))
	}
	return err
}

// checkRow makes the handler run again if a row that it has loaded lacks changes of the active object. These are written first. After an
// error the refusal of fn stands.
func (ts *transactions) checkRow(ctx context.Context, h *repository.Activity, p *transactionPart) {
	what, to := "transact "+p.id.String(), do.ObjectChannel(p.id)
	b, _ := ts.a.Request(ctx, what, to, func(c uint32) wire.Body { return &wire.GetAll{Context: c, DO: p.id} })
	all, ok := b.(*wire.GetAllResp)
	if !ok || all.Entry.Version.Inc == 0 { // it is not active
		return
	}
	for _, f := range p.in.Object().Class().Stored() {
		now, _ := all.Entry.Fields.Get(f.Number)
		if loaded, _ := p.in.Saved(f.Number); !transacted(f) || repository.Equal(loaded, now) {
			continue
		}
		if ts.a.ask(ctx, what, to, func(c uint32) wire.Body { return &wire.Bundle{Context: c, DO: p.id, Durable: true} }) == nil {
			_ = h.Outdated(f.String())
		}
		return
	}
}

// transacted reports whether a transaction has to see each change of a field. Those of latest fields never stop.
func transacted(f *do.Field) bool {
	return f.Keywords.Has(fields.DB) && !f.Keywords.Has(fields.Latest)
}

// noteNews records the db fields that somebody else has set of an object in a transaction.
func (ts *transactions) noteNews(id do.ID, m fields.Map) {
	for _, t := range ts.open {
		for i := range t.parts {
			p := &t.parts[i]
			if p.id != id || p.o == nil || p.o.Instance != p.in {
				continue
			}
			p.o.EachValue(m, func(f *do.Field, _ []byte) {
				if transacted(f) && !slices.Contains(p.news, f) {
					p.news = append(p.news, f)
				}
			})
		}
	}
}
