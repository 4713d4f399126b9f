package database

import (
	"context"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// run runs one operation, and adds its entries to the ledger. If it returns an error, nothing has changed.
func (b *Memory) run(s *do.Schema, op *Op, r *Result) error {
	if _, writes := ledgerKinds[op.Kind]; !writes {
		return b.runOnRows(s, op, r)
	}

	class, _ := b.classOf(s, op) // runOnRows reports the error
	w, matters := LedgerWrite(op, class)
	if !matters {
		return b.runOnRows(s, op, r)
	}

	book := b.openBook(&w)
	if err := b.runOnRows(s, op, r); err != nil {
		return err
	}

	book.Add(&w)
	b.entries = append(b.entries, book.Entries...)
	return nil
}

// openBook returns the book for a write that is about to be done. Without a clock, its time is that of the last entry.
func (b *Memory) openBook(w *ledger.Write) *ledger.Book {
	var now int64
	if n := len(b.entries); n > 0 {
		now = b.entries[n-1].Time().UnixNano()
	}

	book := ledger.NewBook(now)
	if row := b.objects[w.ID]; row != nil && row.class == w.Class.Name() {
		book.HasRow(w.ID, w.Class, row.wanted(w.Class, &Op{All: true}))
	}
	if len(w.AppendDoubts(nil)) == 0 {
		return book
	}

	for i := range b.entries {
		if b.entries[i].Object == w.ID {
			book.HasEntry(b.entries[i].ID)
		}
	}
	return book
}

// Ledger, for otpd's own packages, returns entries of the ledger, the newest first. None ever expires.
func (b *Memory) Ledger(ctx context.Context, f ledger.Filter) ([]ledger.Entry, error) {
	if err := b.begin(ctx); err != nil {
		return nil, err
	}
	defer b.mu.Unlock()

	var found []ledger.Entry
	for i := range b.entries {
		if f.Matches(&b.entries[i]) {
			found = append(found, b.entries[i])
		}
	}
	return f.Newest(found), nil
}

// EraseLedger, for otpd's own packages, removes the entries of some objects, and of all that belonged to an account.
// The entries of other objects no longer name the account as their caller.
func (b *Memory) EraseLedger(ctx context.Context, account do.ID, objects []do.ID) (erased int64, err error) {
	if err := b.beginWrite(ctx); err != nil {
		return 0, err
	}
	defer b.mu.Unlock()

	var kept []ledger.Entry // snapshots share the old list
	for _, e := range b.entries {
		if (!account.IsZero() && e.Owner == account) || slices.Contains(objects, e.Object) {
			erased++
			continue
		}
		if e.By.Account == account {
			e.By.Account = do.ID{}
		}
		kept = append(kept, e)
	}

	b.entries = kept
	return erased, nil
}
