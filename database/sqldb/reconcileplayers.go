package sqldb

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/accountrow"
)

// players gives the accounts of the restored database their later credentials.
func (r *reconciler) players(ctx context.Context) (err error) {
	r.schema, err = read(ctx, r.restored, "schema record", func(tx transaction) (*do.Schema, error) {
		return r.restored.storedSchema(ctx, tx)
	})
	if err != nil || r.schema == nil || r.schema.Class("Auth") == nil {
		return err
	}

	if err := r.compare(ctx, "Account", r.account); err != nil {
		return fmt.Errorf("accounts: %w", err)
	}
	if err := r.compare(ctx, "AccountLogin", r.linkedLogin); err != nil {
		return fmt.Errorf("linked logins: %w", err)
	}
	return nil
}

// correction returns the write for a restored row, or nil. later is nil if the replaced database lacks the row.
type correction func(class *do.Class, row database.Row, later *database.Result) *database.Op

// compare corrects the rows of a class, page by page.
func (r *reconciler) compare(ctx context.Context, name string, correct correction) error {
	class, laterClass := r.schema.Class(name), r.later.Class(name)
	if class == nil || laterClass == nil {
		return nil
	}

	for list := (database.Op{Kind: database.OpList, Class: class, All: true}); ; {
		page, err := doAll(ctx, r.restored, r.schema, list)
		if err != nil || len(page[0].Rows) == 0 {
			return err
		}

		var reads, writes []database.Op
		for _, row := range page[0].Rows {
			reads = append(reads, database.Op{Kind: database.OpGet, ID: row.ID, Class: laterClass, All: true})
			list.After = row.ID
		}
		results, err := doAll(ctx, r.replaced, r.later, reads...)
		if err != nil {
			return err
		}

		for i, row := range page[0].Rows {
			later := &results[i]
			if later.Err != nil {
				later = nil
			}
			if op := correct(class, row, later); op != nil && !r.dryRun {
				writes = append(writes, *op)
			}
		}
		if _, err := doAll(ctx, r.restored, r.schema, writes...); err != nil {
			return err
		}
	}
}

// doAll is Do, but fails with any operation, unless that has only missed its row.
func doAll(ctx context.Context, b *Backend, s *do.Schema, ops ...database.Op) ([]database.Result, error) {
	results, err := b.Do(ctx, s, ops)
	for _, result := range results {
		switch {
		case errors.Is(result.Err, database.ErrValue): // its text may quote a secret
			return nil, fmt.Errorf("a stored %w", database.ErrValue)
		case result.Err != nil && !errors.Is(result.Err, database.ErrNotFound):
			return nil, result.Err
		}
	}
	return results, err
}

// account takes over password, tokens and roles. Only the game can delete an account, so a deleted one is banned.
func (r *reconciler) account(class *do.Class, row database.Row, later *database.Result) *database.Op {
	op := &database.Op{Kind: database.OpSet, ID: row.ID, Class: class}
	names := []string{"Hash", "Tokens", "Roles"}
	if lacksFirstLogin(class, row.ID, later) {
		names = append(names, "Name", "Outside")
	}

	for _, name := range names {
		f := storedField(class, name)
		if f == nil {
			continue
		}

		old, _ := row.Fields.Get(f.Number)
		switch value := laterValue(f, old, later); {
		case bytes.Equal(old, value):
		case value == nil:
			op.Unset = append(op.Unset, f.Number)
		default:
			op.Fields = fields.Merge(op.Fields, fields.MapOf(fields.Pair{Number: f.Number, Value: value}))
		}
	}

	switch {
	case later == nil:
		r.result.Deleted = append(r.result.Deleted, row.ID)
	case op.Fields.Len()+len(op.Unset) == 0:
		return nil
	default:
		r.result.Accounts++
	}
	return op
}

// lacksFirstLogin reports whether an account has lost the external login that was its name, and would lead to it.
func lacksFirstLogin(class *do.Class, id do.ID, later *database.Result) bool {
	f := storedField(class, "Name")
	if f == nil {
		return false
	}

	name, _, _ := fields.ReadString(laterValue(f, nil, later))
	return string(name) == "~"+accountrow.Digest(id.String())
}

// laterValue returns what a field of an account is to have.
func laterValue(f *do.Field, old []byte, later *database.Result) []byte {
	if later == nil && f.Name == "Roles" {
		roles := accountrow.WriteRoles([]string{accountrow.Banned}, accountrow.Ban{Reason: accountrow.BeingDeleted})
		return fields.AppendString(fields.AppendString(fields.AppendArrayHeader(nil, 2), roles[0]), roles[1])
	}
	if later == nil || storedField(later.Class, f.Name) == nil {
		return old
	}

	value, _ := later.Fields.Get(storedField(later.Class, f.Name).Number)
	return value
}

// linkedLogin removes a login that was unlinked since, or has gone to another account.
func (r *reconciler) linkedLogin(class *do.Class, row database.Row, later *database.Result) *database.Op {
	f := class.AccountField()
	if f == nil {
		return nil
	}
	account, _ := row.Fields.Get(f.Number)
	if later != nil && bytes.Equal(account, laterValue(f, account, later)) {
		return nil
	}

	r.result.Unlinked++
	return &database.Op{Kind: database.OpDelete, ID: row.ID, Class: class}
}
