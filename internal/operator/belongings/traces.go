package belongings

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
)

// tracedObjects is how many objects one DBTraces names.
const tracedObjects = 200

// ExportTraces visits what the database has of an account and its belongings outside of their rows. Each page has only
// SetAside and Ledger.
func (w *World) ExportTraces(account do.ID, rows []*Row, visit func(page *api.AccountExport) error) error {
	return w.traces(account, rows, false, func(text []byte) error {
		var page api.AccountExport
		if err := json.Unmarshal(text, &page); err != nil {
			return err
		}
		return visit(&page)
	})
}

// EraseTraces removes what the ledger has of an account and its belongings.
func (w *World) EraseTraces(account do.ID, rows []*Row) error {
	return w.traces(account, rows, true, func([]byte) error { return nil })
}

func (w *World) traces(account do.ID, rows []*Row, erase bool, visit func(page []byte) error) error {
	questions := []wire.DBTraces{{Account: account, Erase: erase}}
	for ids := range slices.Chunk(append(IDs(rows), account), tracedObjects) {
		questions = append(questions, wire.DBTraces{Objects: ids, Erase: erase})
	}

	for len(questions) > 0 {
		q := questions[0]
		found, err := ask[*wire.DBTracesFound](w, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			q.Context = context
			return &q
		})
		if err != nil {
			return fmt.Errorf("ledger and set-aside values: %w", err)
		}
		if err := visit(found.Page); err != nil {
			return err
		}

		questions[0].Before = found.Next
		switch half := len(q.Objects) / 2; {
		case found.Next.IsZero():
			questions = questions[1:]
		case half > 0 && !erase: // each page of several objects sorts all their entries
			questions = slices.Insert(questions, 0, questions[0])
			questions[0].Objects = q.Objects[:half]
			questions[1].Objects = q.Objects[half:]
		}
	}
	return nil
}
