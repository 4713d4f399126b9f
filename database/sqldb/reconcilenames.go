package sqldb

import (
	"context"
	"time"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// sendLaterName stores the hooks that tell the restored objects of an account the name that it has got since the
// backup. They are stored before that name, so an interrupted run stores them again.
func (r *reconciler) sendLaterName(ctx context.Context, p rowPair) error {
	nameIn := func(v namedValues) string { return accountrow.DisplayName(v.text("Name"), v.text("Outside")) }
	name := nameIn(p.later)
	if _, err := accountrow.Spelled(name); err != nil || name == nameIn(p.restored) || r.dryRun {
		return nil // a name that no player can have comes from no rename
	}

	for _, class := range r.schema.Classes() {
		if messagerow.AccountRenamed.IsOf(r.schema, class) && persist.AccountField(class) != nil {
			if err := r.sendName(ctx, class, p.id, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// sendName is sendLaterName for the objects of one class.
func (r *reconciler) sendName(ctx context.Context, class *do.Class, account do.ID, name string) error {
	find := database.Op{
		Kind: database.OpFind, Class: class, Field: persist.AccountField(class).Number, Value: messagerow.ID(account),
	}
	for {
		page, err := doAll(ctx, r.restored, r.schema, find)
		if err != nil || len(page[0].Rows) == 0 {
			return err
		}

		var writes []database.Op
		for _, row := range page[0].Rows {
			to := messagerow.HookTarget{ID: row.ID, Class: class, Owner: account}
			hook := messagerow.RenameHook(to, name, time.Now())
			writes = append(writes, database.Op{
				Kind: database.OpCreate, ID: hook.ID, Class: messagerow.ClassIn(r.schema), Fields: hook.Fields(),
				Repeatable: true,
			})
			find.After = row.ID
		}
		if _, err := doAll(ctx, r.restored, r.schema, writes...); err != nil {
			return err
		}
	}
}
