package database

import (
	"context"
	"encoding/json"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/ledger"
)

// ledgerKeeper is a Backend with a ledger.
type ledgerKeeper interface {
	Ledger(ctx context.Context, f ledger.Filter) ([]ledger.Entry, error)
	EraseLedger(ctx context.Context, account do.ID, objects []do.ID) (erased int64, err error)
}

// exportedEntry is an entry of the ledger as its player is shown it. It names no other player and no operator.
type exportedEntry struct {
	Time     time.Time       `json:"time"`
	Kind     ledger.Kind     `json:"kind"`
	Object   do.ID           `json:"object"`
	Class    string          `json:"class"`
	Location string          `json:"location,omitempty"`
	Field    string          `json:"field,omitempty"`
	Key      *string         `json:"key,omitempty"`
	Old      json.RawMessage `json:"old,omitempty"`
	New      json.RawMessage `json:"new,omitempty"`
	Handler  string          `json:"handler,omitempty"`
	Merged   bool            `json:"merged,omitempty"`
}

// The limits of a page of entries.
const (
	tracedEntries = 1000
	tracedBytes   = 1 << 20
)

// exportEntries returns a page of the entries that a DBTraces asks for, and where the next one begins.
func (w *Work) exportEntries(ctx context.Context, keeper ledgerKeeper) (page []exportedEntry, next do.ID, err error) {
	asked := w.traces
	filter := ledger.Filter{Owner: asked.Account, Objects: asked.Objects, Before: asked.Before, Limit: tracedEntries}
	entries, err := keeper.Ledger(ctx, filter)

	size := 0
	for i := range entries {
		e := &entries[i]
		if e.Owner == asked.Account { // an object's time with an earlier owner is that one's data
			page = append(page, exportEntry(w.Schema, e))
			size += len(e.Old) + len(e.New)
		}
		if i+1 == tracedEntries || size >= tracedBytes {
			return page, e.ID, err
		}
	}
	return page, do.ID{}, err
}

func exportEntry(s *do.Schema, e *ledger.Entry) exportedEntry {
	out := exportedEntry{
		Time: e.Time(), Kind: e.Kind, Object: e.Object, Class: e.Class, Field: e.Field,
		Handler: e.By.Handler, Merged: e.Merged,
	}
	if !e.At.IsZero() {
		out.Location = e.At.String()
	}

	if !secret.Became(s, e.Class, e.Field) {
		out.Key = e.Key
		out.Old = json.RawMessage(e.Old)
		out.New = json.RawMessage(e.New)
	}
	return out
}
