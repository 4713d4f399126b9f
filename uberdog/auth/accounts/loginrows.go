package accounts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/accountrow"
	"github.com/otpd/otpd/internal/stored/sanctions"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// loginRows are the external logins in the cluster's database.
//
// An account that a ticket creates is named by the key of that first login. Until a game sets Config.Logins, that
// name is all there is. Then these rules hold after each single write, so a process may die at any time:
//
//   - If a login has a row, the row says which account it leads to. Its unique key decides between processes.
//   - A login without a row leads to the account that is named by its key.
//   - The first login gets its row before a player enters by it, and before it is changed.
//   - An account gives up the name before the row is moved or removed, so the login does not fall back to it.
type loginRows struct {
	repo     *ai.Repository
	accounts *service
}

type loginRow = ai.Row[auth.AccountLogin]

// maxLoginText is the size of the columns Issuer and Subject, in bytes. The key is made from the whole texts.
const maxLoginText = 255

func (who Subject) key() string { return accountrow.SubjectKey(who.Issuer, who.Name) }

func errLoginBusy() error {
	return refused(wire.CodeConflict, "too many concurrent changes to the login")
}

// find returns the account that a login leads to, or nil, and the login's row. A banned account may have no row: it
// gets none, because it may be in the middle of its deletion.
func (l *loginRows) find(ctx context.Context, who Subject) (*account, loginRow, error) {
	for range updateTries {
		rows, err := ai.Query[auth.AccountLogin](ctx, l.repo, "Key", who.key(), 1)
		if err != nil {
			return nil, loginRow{}, err
		}

		if len(rows) > 0 {
			a, err := l.accounts.store.byID(ctx, rows[0].Object.Account)
			if !isMissing(err) {
				return a, rows[0], err
			}

			// The game's Belongings has left the row behind.
			if err := l.remove(ctx, rows[0]); err != nil && !lostRace(err) {
				return nil, loginRow{}, err
			}
			continue
		}

		a, err := l.accounts.store.byName(ctx, who.key())
		if isMissing(err) {
			return nil, loginRow{}, nil
		}
		if err != nil || a.identity().Has(auth.RoleBanned) {
			return a, loginRow{}, err
		}
		if err := l.recordFirst(ctx, a); err != nil {
			return nil, loginRow{}, err
		}
	}
	return nil, loginRow{}, errLoginBusy()
}

// findOrCreate returns the account that a login leads to, and creates one if there is none.
func (l *loginRows) findOrCreate(ctx context.Context, who Subject) (*account, error) {
	for range updateTries {
		a, _, err := l.find(ctx, who)
		if a != nil || err != nil {
			return a, err
		}

		// If another session links the login before the next find, its row wins, and this account stays unused.
		if _, err := l.accounts.accountNamedBy(ctx, who); err != nil {
			return nil, err
		}
	}
	return nil, errLoginBusy()
}

// lostRace reports whether a write has failed because another one came first.
func lostRace(err error) bool {
	return errors.Is(err, wire.CodeUnique) || errors.Is(err, wire.CodeConflict) || errors.Is(err, wire.CodeNoObject)
}

// recordFirst gives a row to the login that names an account, if there is such a login and it has no row.
func (l *loginRows) recordFirst(ctx context.Context, a *account) error {
	issuer, subject, ok := accountrow.FirstLogin(a.name, a.label)
	if !ok {
		return nil
	}

	rows, err := ai.Query[auth.AccountLogin](ctx, l.repo, "Key", a.name, 1)
	if err != nil || len(rows) > 0 {
		return err
	}

	// The row may also be missing because the login was unlinked after the account was read.
	current, err := l.accounts.store.byID(ctx, a.id)
	if err != nil || current.name != a.name {
		return err
	}

	row := &auth.AccountLogin{Key: a.name, Account: a.id, Issuer: issuer, Subject: subject, Linked: a.created}
	_, err = l.repo.CreateStored(ctx, row, ai.Place{})
	if errors.Is(err, wire.CodeUnique) {
		return nil
	}
	return err
}

// of returns the logins of an account, oldest first.
func (l *loginRows) of(ctx context.Context, a *account) ([]loginRow, error) {
	if err := l.recordFirst(ctx, a); err != nil {
		return nil, err
	}

	rows, err := ai.Query[auth.AccountLogin](ctx, l.repo, "Account", a.id, 0)
	slices.SortStableFunc(rows, func(x, y loginRow) int { return x.Object.Linked.Compare(y.Object.Linked) })
	return rows, err
}

// add links a login that leads nowhere.
func (l *loginRows) add(ctx context.Context, who Subject, to *account) (do.ID, error) {
	row := &auth.AccountLogin{
		Key:     who.key(),
		Account: to.id,
		Issuer:  cut(who.Issuer, maxLoginText),
		Subject: cut(who.Name, maxLoginText),
		Linked:  l.accounts.stamp(),
	}
	return l.repo.CreateStored(ctx, row, ai.Place{})
}

// move gives a login to another account, unless its row has changed.
func (l *loginRows) move(ctx context.Context, row loginRow, from, to *account) error {
	if err := l.release(ctx, row, from); err != nil {
		return err
	}

	row.Object.Account = to.id
	row.Object.Linked = l.accounts.stamp()
	_, err := ai.Store(ctx, l.repo, row.ID, row.Object, row.Version)
	return err
}

// unlink takes a login from its account, unless its row has changed.
func (l *loginRows) unlink(ctx context.Context, row loginRow, from *account) error {
	if err := l.release(ctx, row, from); err != nil {
		return err
	}

	// An account that has lost a race, or that was stored before logins had rows, may be named by the login.
	// The login then leads to that account.
	return l.remove(ctx, row)
}

// release prepares an account for the loss of a login.
func (l *loginRows) release(ctx context.Context, row loginRow, a *account) error {
	former := sanctions.Request{Op: sanctions.Remember, Account: a.id, Logins: []string{row.Object.Key}}
	if _, err := l.accounts.sanctions(ctx, former); err != nil {
		return err
	}

	return l.accounts.update(ctx, a, func() error {
		if a.name == row.Object.Key {
			a.name = "~" + accountrow.Digest(a.id.String())
			a.label = ""
		}
		l.accounts.postponeExpiry(a)
		return nil
	})
}

// remove deletes a row, unless it has changed. DeleteDisk would not compare its version.
func (l *loginRows) remove(ctx context.Context, row loginRow) error {
	return l.repo.Transact(ctx, func() error { return ai.Remove(l.repo, row) }, &row.Object.Object)
}

// findLogins returns the rows of logins that have a value in a field, and their class. It goes by the cluster's
// schema, since another process may link logins although this one does not know their class.
func (u *AuthUD) findLogins(ctx context.Context, field string, value []byte) ([]wire.DBObject, *do.Class, error) {
	schema := u.repo.Schema()
	class := schema.Class("AccountLogin")
	if schema.Class("Logins") == nil || class == nil || persist.AccountField(class) == nil ||
		class.FieldByName(field) == nil {
		return nil, nil, nil
	}

	answer, err := u.repo.Request(ctx, do.Control(do.RoleDatabase), func(c uint32) wire.Body {
		return &wire.DBFind{Context: c, Class: class.Number(), Field: class.FieldByName(field).Number, Value: value}
	})
	if err != nil {
		return nil, nil, err
	}
	found, ok := answer.(*wire.DBFound)
	if !ok {
		return nil, nil, fmt.Errorf("find a login: unexpected %s", answer.Type())
	}
	return found.Objects, class, nil
}

// ownerOfLogin returns the account of a login whose row has a value in a field, or zero.
func (u *AuthUD) ownerOfLogin(ctx context.Context, field string, value []byte) (do.ID, error) {
	rows, class, err := u.findLogins(ctx, field, value)
	if len(rows) == 0 {
		return do.ID{}, err
	}

	stored, _ := rows[0].Fields.Get(persist.AccountField(class).Number)
	id, _, err := fields.ReadBin(stored)
	if err != nil || len(id) != len(do.ID{}) {
		return do.ID{}, fmt.Errorf("the login %s has no account", rows[0].DO)
	}
	return do.ID(id), nil
}

// followLink returns the account that the row of a login leads to, or nil. Without it, a process that lacks
// Config.Logins would give a linked player an empty account, and a banned one a way back in.
func (u *AuthUD) followLink(ctx context.Context, who Subject) (*account, error) {
	id, err := u.ownerOfLogin(ctx, "Key", fields.AppendString(nil, who.key()))
	if err != nil || id.IsZero() {
		return nil, err
	}

	a, err := u.store.byID(ctx, id)
	if isMissing(err) {
		return nil, nil
	}
	return a, err
}
