package accounts

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// Belongings returns the stored objects that are exported and deleted with an account. rows are the default: the
// objects of all classes whose do.ID field Account has the account's id, and an index. A game can add to them, or leave
// out what it has to keep. Linked logins, and the persistent objects inside of the result, are added afterwards.
//
// It runs as a handler, possibly several times, and must change nothing. Objects are deleted last to first. So append
// what is found through another object after that one: an interrupted deletion then finds it again.
type Belongings func(ctx context.Context, who auth.Identity, rows []do.ID) ([]do.ID, error)

// maxListed is how many ids fit into the answer of a call.
const maxListed = 58_000

// OnBelongings returns what would be deleted with an account. If that is more than 58,000 objects, it leaves out the
// nested ones.
func (u *AuthUD) OnBelongings(ctx context.Context, id do.ID) ([]do.ID, error) {
	a, err := u.store.byID(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("accounts: belongings of %s: %w", id, err)
	}

	// While the database takes no writes, support still has to find a player's objects.
	flushing, cancel := context.WithTimeout(ctx, agentTime)
	defer cancel()
	_ = aicore.Of(u.repo).FlushRows(flushing, false)

	owned, err := u.belongings(ctx, a)
	if err != nil {
		return nil, err
	}
	if len(owned.listed)+len(owned.nested) > maxListed { // the admin API finds them itself
		return owned.listed, nil
	}
	return slices.Concat(owned.listed, owned.nested), nil
}

// Export returns the JSON that otpd account export prints: an account, its belongings, their set-aside values and their
// entries in the ledger. It has no secrets, but it has the private fields. Call it in a handler, which it makes wait.
func (u *AuthUD) Export(ctx context.Context, account do.ID) (_ []byte, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("accounts: export %s: %w", account, err)
		}
	}()

	a, err := u.store.byID(ctx, account)
	if err != nil {
		return nil, err
	}
	if err := aicore.Of(u.repo).FlushRows(ctx, true); err != nil {
		return nil, err
	}

	owned, err := u.belongings(ctx, a)
	if err != nil {
		return nil, err
	}
	export, err := u.world(ctx).ExportAll(a.id, owned.Set, u.now())
	if err != nil {
		return nil, err
	}

	u.log.Info("accounts: exported", "do", account)
	return json.Marshal(export)
}

func (u *AuthUD) world(ctx context.Context) *belongings.World { return worldOf(ctx, u.repo) }

// worldOf returns the world for the running handler. Its schema also has the classes that other programs have added
// since this process has joined.
func worldOf(ctx context.Context, r *ai.Repository) *belongings.World {
	ask := func(to do.Channel, build func(uint32) wire.Body) (wire.Body, error) {
		return r.Request(ctx, to, build)
	}
	sleep := func(d time.Duration) error { return r.Sleep(ctx, d) }

	core := aicore.Of(r)
	return &belongings.World{
		Schema: core.NewestSchema(), Ask: ask, Now: r.Now, Sleep: sleep, Notify: core.AnnounceMessages,
	}
}

// property is what belongs to an account.
type property struct {
	*belongings.Set
	listed []do.ID // by the game, which may also name objects without a row
	nested []do.ID
}

// belongings finds what belongs to an account, as far as the database has it.
func (u *AuthUD) belongings(ctx context.Context, a *account) (*property, error) {
	w := u.world(ctx)
	named, err := u.rowsNaming(w, a.id)
	if err != nil {
		return nil, err
	}

	rows := map[do.ID]*belongings.Row{}
	var ids, logins []do.ID
	for _, row := range named {
		rows[row.ID] = row
		if row.Class.Name() == belongings.LoginClass {
			logins = append(logins, row.ID)
		} else {
			ids = append(ids, row.ID)
		}
	}

	if u.cfg.Belongings != nil {
		ids, err = u.cfg.Belongings(ctx, a.identity(), ids)
		if err == nil {
			err = u.repo.Commit(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("accounts: belongings of %s: %w", a.id, err)
		}
	}

	owned, err := complete(w, a.id, slices.Concat(logins, ids), rows)
	if err != nil {
		return nil, fmt.Errorf("accounts: belongings of %s: %w", a.id, err)
	}
	return owned, nil
}

// rowsNaming returns the rows whose field Account has an account's id.
func (u *AuthUD) rowsNaming(w *belongings.World, account do.ID) (all []*belongings.Row, err error) {
	for _, class := range w.Schema.Classes() {
		f := persist.AccountField(class)
		switch {
		case f == nil:
		case belongings.IsIndexed(f):
			rows, err := w.PointingTo(class, f, account)
			if err != nil {
				return nil, fmt.Errorf("accounts: find the %s rows of %s: %w", class, account, err)
			}
			all = append(all, rows...)
		case u.cfg.Belongings == nil: // skipping it would leave a player's data behind without a word
			const advice = "add the keyword index, or set accounts.Config.Belongings"
			return nil, fmt.Errorf("%s.Account has no index: %s", class, advice)
		}
	}
	return all, nil
}

// complete reads the rows of the listed objects, unless they are known, and adds what is inside of them.
func complete(w *belongings.World, account do.ID, ids []do.ID, known map[do.ID]*belongings.Row) (*property, error) {
	owned := new(property)
	var rows []*belongings.Row
	var err error

	seen := map[do.ID]bool{{}: true, account: true}
	for _, id := range ids {
		if seen[id] {
			continue
		}
		seen[id] = true
		owned.listed = append(owned.listed, id)

		row := known[id]
		if row == nil {
			row, err = w.Get(id)
			if err != nil {
				return nil, err
			}
		}
		if row != nil {
			rows = append(rows, row)
		}
	}

	owned.Set, err = w.Complete(rows)
	if err != nil {
		return nil, err
	}
	owned.nested = belongings.IDs(owned.Rows[len(rows):])
	return owned, nil
}
