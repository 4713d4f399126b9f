package games

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/otpd/otpd/do"
	entries "github.com/otpd/otpd/internal/ledger"
)

const (
	entriesDiffer fault = "the ledger does not add up to the rows"
	noCause       fault = "an entry of the ledger has no cause"
)

// replay is what the entries of the ledger say of the rows.
type replay struct {
	taken  map[do.ID]bool   // entries
	stocks map[do.ID]string // of the rows that exist, as JSON
}

// auditEntries applies the entries of the last transaction. Each must begin where the one before it has ended, and
// together they must give the rows.
func (l *ledger) auditEntries(rows []row) {
	all, err := l.Ledger(context.Background(), entries.Filter{})
	l.t.must(err)

	for _, e := range slices.Backward(all) {
		if !l.taken[e.ID] {
			l.taken[e.ID] = true
			l.takeEntry(&e)
		}
	}

	if len(rows) != len(l.stocks) {
		l.t.accuse(entriesDiffer, "it has %d rows, and the database %d", len(l.stocks), len(rows))
	}
	for _, r := range rows {
		stock, err := json.Marshal(append([]string{}, r.stock...))
		l.t.must(err)

		if l.stocks[r.id] != string(stock) {
			l.t.accuse(entriesDiffer, "it ends with %s for %s, which has %s", l.stocks[r.id], r, stock)
		}
	}
}

func (l *ledger) takeEntry(e *entries.Entry) {
	if e.By.Handler == "" {
		l.t.accuse(noCause, "%+v", *e)
	}

	want := cmp.Or(e.Old, "[]")
	if e.Kind == entries.Create && e.Field == "" {
		want = ""
	}
	if l.stocks[e.Object] != want {
		l.t.accuse(entriesDiffer, "%+v follows %q", *e, l.stocks[e.Object])
	}

	l.stocks[e.Object] = cmp.Or(e.New, "[]")
	if e.Kind == entries.Delete && e.Field == "" {
		delete(l.stocks, e.Object)
	}
}
