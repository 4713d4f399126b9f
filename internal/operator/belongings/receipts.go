package belongings

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/internal/stored/paymentrow"
)

// The receipts of docs/games/outside.md are a player's data, but no belongings: if one were deleted or restored, its
// order could be paid or refunded twice. Other rows that point to a player, such as reports of cheating, are not for
// that player to read.

// ReceiptsOf returns the receipts that point to an account or to its characters by an indexed field, without secrets.
func (w *World) ReceiptsOf(account do.ID, set *Set) (receipts []api.ExportedObject, err error) {
	class := paymentrow.Class(w.Schema)
	if class == nil {
		return nil, nil
	}

	buyers := []do.ID{account}
	for _, row := range set.Rows {
		if !persist.ComesWithZone(row.Class) { // the things on a map are many, and buy nothing
			buyers = append(buyers, row.ID)
		}
	}

	e, exported := exporter{classes: map[string]api.ExportedClass{}}, byID(set.Rows)
	for _, f := range StoredFields(class) {
		if !isLink(f) || !IsIndexed(f) || secret.Is(f) {
			continue
		}

		rows, err := w.PointingTo(class, f, buyers...)
		if err != nil {
			return nil, fmt.Errorf("read the receipts: %w", err)
		}
		for _, row := range rows {
			if owner := row.Account(); exported[row.ID] == nil && (owner.IsZero() || owner == account) {
				exported[row.ID] = row
				receipts = append(receipts, e.object(row))
			}
		}
	}
	return receipts, nil
}
