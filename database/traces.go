package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/ledger"
	"github.com/otpd/otpd/wire"
)

// Aside, for otpd's own packages, is a value that a migration has taken out of an object, or has left in the column of
// a removed field.
type Aside struct {
	Object do.ID  `json:"object"`
	Class  string `json:"class"`
	Field  string `json:"field"`
	Why    string `json:"why"`
	Value  string `json:"value"` // as in a tag
}

// AsideKeeper, for otpd's own packages, is a Backend whose migrations set values aside. It is optional.
type AsideKeeper interface {
	// Asides returns those of some objects, without secrets. s is the present schema.
	Asides(ctx context.Context, s *do.Schema, objects []do.ID) ([]Aside, error)
}

// muteKeeper is a Backend that stores the mutes of players.
type muteKeeper interface {
	EraseMute(ctx context.Context, account do.ID) error
}

// tracePage is the JSON in a DBTracesFound.
type tracePage struct {
	SetAside []Aside         `json:"set_aside,omitempty"`
	Ledger   []exportedEntry `json:"ledger,omitempty"`
}

// traceQueue has the unanswered DBTraces. They run one at a time, which leaves the other workers to the game.
type traceQueue struct {
	waiting []traceRequest
	work    uint32 // the number of the first one's work, or 0
}

type traceRequest struct {
	*request
	body *wire.DBTraces
}

// askTraces handles a DBTraces.
func (s *State) askTraces(m *wire.Message, b *wire.DBTraces, out *wire.Outbox) error {
	r, err := s.come(m, do.ID{}, out)
	if err != nil {
		return err
	}
	if b.Account.IsZero() == (len(b.Objects) == 0) {
		return s.fail(r, wire.CodeMalformed, "name either an account or objects", out)
	}

	s.traces.waiting = append(s.traces.waiting, traceRequest{r, b})
	return nil
}

// startTraces makes the work for the next DBTraces.
func (s *State) startTraces() {
	if s.traces.work != 0 || len(s.traces.waiting) == 0 {
		return
	}

	s.traces.work = s.number()
	body := s.traces.waiting[0].body
	s.work = append(s.work, Work{Number: s.traces.work, Kind: workTraces, Schema: s.schema, traces: body})
}

// finish removes and returns the request whose work has ended.
func (q *traceQueue) finish() *request {
	r := q.waiting[0].request
	*q = traceQueue{waiting: q.waiting[1:]}
	return r
}

// tracesFound answers the request whose work has succeeded.
func (s *State) tracesFound(m *wire.Message, b *wire.DBTracesFound, out *wire.Outbox) error {
	if s.traces.work == 0 || b.Context != s.traces.work {
		return s.unexpected(m, out)
	}

	r := s.traces.finish()
	out.SendTo(r.From, service, &wire.DBTracesFound{Context: r.Context, Page: b.Page, Next: b.Next})
	return nil
}

// runTraces does the work of a DBTraces.
func (w *Work) runTraces(ctx context.Context, b Backend) wire.Body {
	found := &wire.DBTracesFound{Context: w.Number}
	if err := w.findTraces(ctx, b, found); err != nil {
		return &wire.DBWorked{Work: w.Number, Code: codeOf(OpSet, err), Text: detail(err)}
	}
	return found
}

func (w *Work) findTraces(ctx context.Context, b Backend, found *wire.DBTracesFound) (err error) {
	asked := w.traces
	books, hasLedger := b.(ledgerKeeper)
	if asked.Erase {
		if hasLedger {
			_, err = books.EraseLedger(ctx, asked.Account, asked.Objects)
		}
		if errors.Is(err, ledger.ErrUnfinished) {
			found.Next = do.WellKnown(1) // any id has the question repeated, and what is erased needs no skipping
			return nil
		}
		if mutes, ok := b.(muteKeeper); ok && err == nil && !asked.Account.IsZero() {
			err = mutes.EraseMute(ctx, asked.Account)
		}
		return err
	}

	var page tracePage
	if hasLedger {
		page.Ledger, found.Next, err = w.exportEntries(ctx, books)
		if err != nil {
			return err
		}
	}
	if keeper, ok := b.(AsideKeeper); ok && asked.Before.IsZero() && len(asked.Objects) > 0 {
		page.SetAside, err = keeper.Asides(ctx, w.Schema, asked.Objects)
		if err != nil {
			return err
		}
	}

	found.Page, err = json.Marshal(page)
	if len(found.Page) > wire.MaxFrame {
		return fmt.Errorf("%w: the set-aside values of %d objects exceed 16 MiB", ErrFailed, len(asked.Objects))
	}
	return err
}
