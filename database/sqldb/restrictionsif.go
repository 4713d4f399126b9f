package sqldb

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/sanctions"
)

// TermsCheck, for otpd's own packages, decides whether a change may be made. It gets the stored terms, which may be nil
// or have ended. No other change of the restrictions can come between the check and the change.
type TermsCheck func(stored *Terms) error

// SanctionsIf, for otpd's own packages, is Sanctions with a check. For the operation Free the check gets the kept ban
// of the request's account, and otherwise its mute.
func (b *Backend) SanctionsIf(ctx context.Context, r sanctions.Request, check TermsCheck) (sanctions.Answer, error) {
	kind := muteRow
	if r.Op == sanctions.Free {
		kind = "ban"
	}

	var answer sanctions.Answer
	err := b.restrictIf(ctx, kind+" "+r.Account.String(), check, func(table sanctionTable) (err error) {
		answer, err = table.change(r)
		return err
	})
	return answer, err
}

// SetMaintenanceIf, for otpd's own packages, replaces the maintenance and its staff if a check of the stored
// maintenance succeeds. It removes them if terms is nil.
func (b *Backend) SetMaintenanceIf(ctx context.Context, terms *Terms, staff []do.ID, check TermsCheck) error {
	changes := []statement{
		b.putRestriction(maintenanceRow, terms),
		{sql: "DELETE FROM " + restrictionName + " WHERE id LIKE '" + staffRow + " %'"},
	}
	for _, account := range staff {
		changes = append(changes, b.putRestriction(staffRow+" "+account.String(), &Terms{}))
	}

	return b.restrictIf(ctx, maintenanceRow, check, func(table sanctionTable) error {
		return b.restrictIn(ctx, table.tx, changes...)
	})
}

// restrictIf checks a row and makes a change in one transaction. It returns the error of the check as it is.
func (b *Backend) restrictIf(ctx context.Context, id string, check TermsCheck, change func(sanctionTable) error) error {
	if err := b.MakeRestrictionTable(ctx); err != nil {
		return err
	}

	var refusal error
	err := b.engine.transact(ctx, writing, func(tx transaction) error {
		if err := b.restrictIn(ctx, tx); err != nil { // takes the lock
			return err
		}

		table := sanctionTable{ctx, b, tx}
		stored, err := table.Get(id)
		if err != nil {
			return err
		}

		refusal = check((*Terms)(stored))
		if refusal != nil {
			return nil
		}
		return change(table)
	})
	if err != nil {
		return fmt.Errorf("database: store mutes and maintenance: %w", ownTables(err))
	}
	return refusal
}
