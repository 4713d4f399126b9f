package sqldb

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/evolve"
	"github.com/otpd/otpd/internal/stored/accountrow"
)

// The classes that say who may log in.
const (
	accountClass = "Account"
	loginClass   = "AccountLogin"
)

// players gives the restored database the accounts and linked logins of the replaced one. Rows are changed rather than
// replaced, because a game's own tables may refer to them. Names are unique, and may have gone from one account to
// another, so all that have changed are released before any is taken.
func (r *reconciler) players(ctx context.Context) (err error) {
	r.schema, err = read(ctx, r.restored, "schema record", func(tx transaction) (*do.Schema, error) {
		return r.restored.storedSchema(ctx, tx)
	})
	r.result.OwnLogin = accountrow.AuthClass(r.later) == nil
	if err != nil || r.schema == nil || r.result.OwnLogin {
		return err
	}
	if err := r.addAccountClasses(ctx); err != nil {
		return err
	}

	if err := r.takeOver(ctx, accountClass, r.updateAccount, r.addAccount); err != nil {
		return fmt.Errorf("accounts: %w", err)
	}
	if err := r.takeOver(ctx, loginClass, r.removeLogin, r.addLogin); err != nil {
		return fmt.Errorf("linked logins: %w", err)
	}
	return nil
}

// addAccountClasses gives a backup the later schema, if only that has a class of accounts, and no data has to be
// converted for it.
func (r *reconciler) addAccountClasses(ctx context.Context) error {
	isNew := func(name string) bool { return r.schema.Class(name) == nil && r.later.Class(name) != nil }
	if r.action != restoreAction || (!isNew(accountClass) && !isNew(loginClass)) {
		return nil
	}
	if fit, _ := evolve.Compare(r.schema, r.later); fit == evolve.Incompatible || r.schema.Step() != r.later.Step() {
		return nil
	}

	record, err := r.restored.Schema(ctx)
	if err != nil {
		return err
	}
	r.schema = r.later
	_, err = r.restored.SetSchema(ctx, record.Version, r.later)
	return err
}

// classRows are the rows of a class in one of the two databases.
type classRows struct {
	b      *Backend
	schema *do.Schema
	class  *do.Class
}

// namedValues are the stored values of a row by the names of their fields, whose numbers may differ between two
// schemas. An absent value is nil, and so is the map of a missing row.
type namedValues map[string][]byte

func (c classRows) named(values fields.Map) namedValues {
	named := namedValues{}
	for _, column := range c.b.tables.of(c.class).byNum {
		named[column.field.Name], _ = values.Get(column.field.Number)
	}

	delete(named, "Holder") // its session has ended
	return named
}

func (v namedValues) text(name string) string {
	text, _, _ := fields.ReadString(v[name])
	return string(text)
}

// rowPair is a row of one database, with the row of the same id in the other.
type rowPair struct {
	id              do.ID
	class           *do.Class // in the restored database
	restored, later namedValues
}

// write returns the operation that gives the restored row some values, or nil if it has them.
func (p rowPair) write(values namedValues) *database.Op {
	op := &database.Op{Kind: database.OpSet, ID: p.id, Class: p.class}
	if p.restored == nil {
		op.Kind = database.OpCreate
	}

	for name, value := range values {
		switch f := storedField(p.class, name); {
		case f == nil, bytes.Equal(p.restored[name], value):
		case value == nil:
			op.Unset = append(op.Unset, f.Number)
		default:
			op.Fields = fields.Merge(op.Fields, fields.MapOf(fields.Pair{Number: f.Number, Value: value}))
		}
	}
	if op.Fields.Len()+len(op.Unset) == 0 {
		return nil
	}

	slices.Sort(op.Unset)
	return op
}

// correction returns the write to the restored database that a pair of rows calls for, or nil.
type correction func(context.Context, rowPair) (*database.Op, error)

// takeOver calls old for each restored row of a class, and then later for each row of the replaced database.
func (r *reconciler) takeOver(ctx context.Context, name string, old, later correction) error {
	restored := classRows{r.restored, r.schema, r.schema.Class(name)}
	replaced := classRows{r.replaced, r.later, r.later.Class(name)}
	if replaced.class == nil {
		return nil
	}
	if restored.class == nil || accountrow.AuthClass(r.schema) == nil {
		n, err := read(ctx, r.replaced, "count rows", func(tx transaction) (int64, error) {
			return countOf(ctx, tx, "SELECT count(*) FROM "+quote(name))
		})
		r.result.Dropped += int(n)
		return err
	}

	err := r.compare(ctx, restored, replaced, func(id do.ID, listed, other namedValues) (*database.Op, error) {
		return old(ctx, rowPair{id, restored.class, listed, other})
	})
	if err != nil {
		return err
	}
	return r.compare(ctx, replaced, restored, func(id do.ID, listed, other namedValues) (*database.Op, error) {
		return later(ctx, rowPair{id, restored.class, other, listed})
	})
}

// compare lists the rows of one database page by page, looks each up in the other, and does the writes that correct
// returns.
func (r *reconciler) compare(
	ctx context.Context, listed, other classRows, correct func(do.ID, namedValues, namedValues) (*database.Op, error),
) error {
	for list := (database.Op{Kind: database.OpList, Class: listed.class, All: true}); ; {
		page, err := doAll(ctx, listed.b, listed.schema, list)
		if err != nil || len(page[0].Rows) == 0 {
			return err
		}

		var reads, writes []database.Op
		for _, row := range page[0].Rows {
			reads = append(reads, database.Op{Kind: database.OpGet, ID: row.ID, Class: other.class, All: true})
			list.After = row.ID
		}
		results, err := doAll(ctx, other.b, other.schema, reads...)
		if err != nil {
			return err
		}

		for i, row := range page[0].Rows {
			var found namedValues
			if results[i].Err == nil {
				found = other.named(results[i].Fields)
			}

			op, err := correct(row.ID, listed.named(row.Fields), found)
			if err != nil {
				return err
			}
			if op != nil && !r.dryRun {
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

// updateAccount gives a restored account its later values. If its name has changed, it has none until addAccount.
func (r *reconciler) updateAccount(ctx context.Context, p rowPair) (*database.Op, error) {
	if p.later == nil {
		return r.lockDeleted(ctx, p)
	}
	if p.write(p.later) == nil {
		return nil, nil
	}

	if err := r.sendLaterName(ctx, p); err != nil {
		return nil, err
	}

	r.result.Accounts++
	if p.later.text("Name") != p.restored.text("Name") {
		p.later["Name"] = noName(p.id)
	}
	return p.write(p.later), nil
}

// noName returns the Name of an account that no name and no external login leads to.
func noName(id do.ID) []byte { return fields.AppendString(nil, "~"+accountrow.Digest(id.String())) }

// lockDeleted bans an account that was deleted since. Only the game can delete it, with all that belongs to it.
func (r *reconciler) lockDeleted(ctx context.Context, p rowPair) (*database.Op, error) {
	r.result.Deleted = append(r.result.Deleted, p.id)

	roles := accountrow.WriteRoles([]string{accountrow.Banned}, accountrow.Ban{Reason: accountrow.BeingDeleted})
	values := namedValues{
		"Roles": fields.AppendString(fields.AppendString(fields.AppendArrayHeader(nil, 2), roles[0]), roles[1]),
	}

	if r.action == restoreAction {
		values["Name"] = fields.AppendString(nil, accountrow.DeletedPrefix+accountrow.Digest(p.id.String()))
		if p.restored.text("Outside") == "" || strings.HasPrefix(p.restored.text("Name"), "~") {
			values["Outside"] = p.restored["Name"] // the game may find belongings by the name that it was told
		}
		return p.write(values), nil
	}

	class := r.later.Class(accountClass)
	if name := storedField(class, "Name"); name != nil {
		find := database.Op{Kind: database.OpFind, Class: class, Field: name.Number, Value: p.restored["Name"]}
		heirs, err := doAll(ctx, r.replaced, r.later, find)
		if err != nil {
			return nil, err
		}
		if len(heirs[0].Rows) > 0 {
			values["Name"] = noName(p.id)
		}
	}
	return p.write(values), nil
}

// addAccount creates an account that is newer than the backup, or gives a restored one its later name.
func (r *reconciler) addAccount(_ context.Context, p rowPair) (*database.Op, error) {
	if p.restored == nil {
		r.result.Added++
	}
	return p.write(p.later), nil
}

// removeLogin removes a login that was unlinked since, or has gone to another account.
func (r *reconciler) removeLogin(_ context.Context, p rowPair) (*database.Op, error) {
	if p.later != nil && bytes.Equal(p.later["Account"], p.restored["Account"]) {
		return nil, nil
	}

	r.result.Unlinked++
	return &database.Op{Kind: database.OpDelete, ID: p.id, Class: p.class}, nil
}

// addLogin creates a login that was linked since.
func (r *reconciler) addLogin(_ context.Context, p rowPair) (*database.Op, error) {
	op := p.write(p.later)
	if op != nil {
		r.result.Linked++
	}
	return op, nil
}
