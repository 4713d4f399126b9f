package accounts

import (
	"context"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// The limits of the search for examples.
const (
	keptPages       = 10
	keptPageEntries = 500
	keptExamples    = 10 // for each field
)

// findKeptTexts returns the fields in which the ledger may keep a player's words after the deletion. It names all that
// can hold text, because a game also copies words in calls of other players.
func findKeptTexts(r *admin.Request, schema *do.Schema, account do.ID, rows []*belongings.Row) (kept []api.KeptText) {
	for _, class := range schema.Classes() {
		for _, f := range belongings.StoredFields(class) {
			if f.Has(fields.Ledger) && !secret.Is(f) && holdsText(f.Type) {
				kept = append(kept, api.KeptText{Class: class.Name(), Field: f.Name})
			}
		}
	}
	if len(kept) == 0 {
		return nil
	}

	erased := make(map[do.ID]bool, len(rows))
	for _, row := range rows {
		erased[row.ID] = true
	}

	ctx, cancel := context.WithTimeout(r.Context(), referenceTime)
	defer cancel()

	filter := ledger.Filter{Owner: account, Caller: account, Limit: keptPageEntries}
	for range keptPages {
		entries, _ := r.Server.Database.Ledger(ctx, filter) // the list is complete without examples
		for i := range entries {
			e := &entries[i]
			if e.Owner != account && !erased[e.Object] && !secret.Became(schema, e.Class, e.Field) {
				addKeptExample(kept, e)
			}
			filter.Before = e.ID
		}
		if len(entries) < filter.Limit {
			break
		}
	}
	return kept
}

func addKeptExample(kept []api.KeptText, e *ledger.Entry) {
	i := slices.IndexFunc(kept, func(k api.KeptText) bool { return k.Class == e.Class && k.Field == e.Field })
	if i < 0 || e.New == "" || len(kept[i].Examples) == keptExamples {
		return
	}

	value := e.New
	if e.Key != nil {
		value = fmt.Sprintf("%q: %s", *e.Key, value)
	}
	example := api.KeptSample{Object: e.Object.String(), Value: fmt.Sprintf("%.300s", value)}
	kept[i].Examples = append(kept[i].Examples, example)
}

func holdsText(t *fields.Type) bool {
	switch t.Kind() {
	case fields.KindString, fields.KindBytes:
		return true
	case fields.KindMap:
		return holdsText(t.Key()) || holdsText(t.Elem())
	case fields.KindArray, fields.KindSlice:
		return holdsText(t.Elem())
	}
	return slices.ContainsFunc(t.Members(), func(m fields.Member) bool { return holdsText(m.Type) })
}
