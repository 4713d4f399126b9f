package games

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"

	"github.com/otpd/otpd/do"
	entries "github.com/otpd/otpd/internal/stored/ledger"
)

const (
	entriesDiffer fault = "the ledger does not add up to the rows"
	noCause       fault = "an entry of the ledger has no cause"
)

// replay is what the entries of the ledger say of the rows.
type replay struct {
	taken  map[do.ID]bool              // entries
	values map[do.ID]map[string]string // of the rows that exist, by field, as JSON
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

	if len(rows) != len(l.values) {
		l.t.accuse(entriesDiffer, "it has %d rows, and the database %d", len(l.values), len(rows))
	}

	for _, r := range rows {
		l.compareEntries(r, "Stock", r.stock)
		l.compareEntries(r, "Silo", r.silo)
	}
}

func (l *ledger) compareEntries(r row, field string, tokens []string) {
	stored, err := json.Marshal(append([]string{}, tokens...))
	l.t.must(err)

	values, exists := l.values[r.id]
	if !exists || cmp.Or(values[field], "[]") != string(stored) {
		l.t.accuse(entriesDiffer, "it ends with %v for %s, which has the %s %s", values, r, field, stored)
	}
}

func (l *ledger) takeEntry(e *entries.Entry) {
	if e.By.Handler == "" {
		l.t.accuse(noCause, "%+v", *e)
	}

	values, exists := l.values[e.Object]
	creates, deletes := e.Kind == entries.Create && e.Field == "", e.Kind == entries.Delete && e.Field == ""

	switch {
	case exists == creates, cmp.Or(values[e.Field], "[]") != cmp.Or(e.Old, "[]"), deletes && len(values) > 0:
		l.t.accuse(entriesDiffer, "%+v follows %v", *e, values)
	case creates:
		l.values[e.Object] = map[string]string{}
	case deletes:
		delete(l.values, e.Object)
	case cmp.Or(e.New, "[]") == "[]":
		delete(values, e.Field)
	default:
		values[e.Field] = e.New
	}
}
