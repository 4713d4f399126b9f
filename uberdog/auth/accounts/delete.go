package accounts

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/internal/stored/accountrow"
)

// deleteAccount locks an account and erases it. patience is how long it waits for hooks that make no progress.
func (u *AuthUD) deleteAccount(ctx context.Context, a *account, patience time.Duration) error {
	known, err := u.newestBelongings(ctx, a)
	if err != nil { // before anything changes
		return err
	}
	if !a.isBeingDeleted() { // an earlier deletion may have been called off, and its hooks have to run again
		if err := u.endDeletion(ctx, a.id); err != nil {
			return err
		}
	}
	if err := u.impose(ctx, a, accountrow.Ban{Reason: accountrow.BeingDeleted}, false); err != nil {
		return err
	}
	return u.eraseAccount(ctx, a, known, patience)
}

// eraseAccount deletes a locked account. known is a recent list of its belongings.
func (u *AuthUD) eraseAccount(ctx context.Context, a *account, known *property, patience time.Duration) error {
	defer u.resumer.leaveAlone(a.id)()

	// A login that is under way in this process may still create objects.
	if err := u.locks.lock(ctx, a.id); err != nil {
		return err
	}
	defer u.locks.unlock(a.id)
	if err := u.awaitOffline(ctx, a.id); err != nil {
		return err
	}

	known, err := u.runHooksFirst(ctx, a, known, patience)
	if err != nil {
		return err
	}
	u.endObjects(ctx, known.listed)

	// The ledger goes first: erasing it can take minutes, during which a list of the belongings would get stale.
	if err := u.world(ctx).EraseTraces(a.id, nil); err != nil {
		return err
	}
	if err := u.world(ctx).RefuseLateScores(a.id, known.Rows); err != nil {
		return err
	}
	if err := u.deleteBelongings(ctx, a, patience); err != nil {
		return err
	}
	if err := u.eraseSanctions(ctx, a); err != nil {
		return err
	}
	if err := u.repo.DeleteDisk(ctx, a.id); err != nil {
		return err
	}
	if err := u.world(ctx).EraseScores(a.id, nil); err != nil { // those that have come while it still had its row
		return err
	}
	if err := u.endDeletion(ctx, a.id); err != nil {
		return err
	}

	u.log.Info("accounts: deleted", "do", a.id)
	return nil
}

// newestBelongings also finds the rows that were not written yet.
func (u *AuthUD) newestBelongings(ctx context.Context, a *account) (*property, error) {
	if err := aicore.Of(u.repo).FlushRows(ctx, false); err != nil {
		return nil, err
	}
	return u.belongings(ctx, a)
}

// deleteBelongings makes the list again until it has nothing new, since the OnDelete of an object may store another.
func (u *AuthUD) deleteBelongings(ctx context.Context, a *account, patience time.Duration) error {
	w := u.world(ctx)
	deleted := map[do.ID]bool{}
	var traced []*belongings.Row

	for {
		owned, err := u.belongingsAfterHooks(ctx, a, patience)
		if err != nil {
			return err
		}
		if len(owned.Foreign) > 0 {
			if err := u.evict(ctx, owned.Set); err != nil {
				return err
			}
			continue
		}

		// The ledger is erased before the rows go, because a repeated call would not know them any more. It is erased
		// again in the next round, because their deletion has made entries.
		if err := w.EraseTraces(a.id, slices.Concat(traced, owned.Rows)); err != nil {
			return err
		}

		if err := removeMessages(w, a.id, traced, owned.Set); err != nil {
			return err
		}
		if err := w.EraseScores(a.id, slices.Concat(traced, owned.Rows)); err != nil {
			return err
		}
		traced = owned.Rows

		ids := slices.DeleteFunc(owned.listed, func(id do.ID) bool { return deleted[id] })
		if len(ids) == 0 {
			return nil
		}
		if err := u.deleteListed(ctx, owned.Set, ids, deleted); err != nil {
			return err
		}
		if err := u.awaitSweep(ctx, owned.GoneWith(deleted)); err != nil {
			return err
		}
	}
}

// removeMessages removes the messages to an account's objects. before has the rows of the last round, and left what is
// still there. Messages go before their target, because a repeated call would not know that any more, and again after
// it, because more may have come. An object that another player may yet buy or carry off keeps them until it is gone.
func removeMessages(w *belongings.World, account do.ID, before []*belongings.Row, left *belongings.Set) error {
	certain := []do.ID{account}
	for _, row := range left.Rows {
		if persist.AccountField(row.Class) == nil && !row.Class.Traits().Persistent {
			certain = append(certain, row.ID)
		}
	}

	if err := w.RemoveUndeliverable(belongings.IDs(before)); err != nil {
		return err
	}
	return w.RemoveMessages(certain)
}

// deleteListed deletes objects of a set, last to first, and adds them to deleted. It stops at one that another player
// has filled or bought since the set was read. The caller has to look again.
func (u *AuthUD) deleteListed(ctx context.Context, set *belongings.Set, ids []do.ID, deleted map[do.ID]bool) error {
	containers := u.world(ctx).Containers(set)
	batches := batcher{u.world(ctx), set.Childless()}
	rows := set.ByID()

	for i, id := range slices.Backward(ids) {
		if !deleted[id] {
			for _, id := range batches.deleteLast(ids[:i+1]) {
				deleted[id] = true
			}
		}
		if deleted[id] {
			continue
		}

		var err error
		switch row := rows[id]; {
		case containers[id] != nil:
			err = u.deleteContainer(ctx, id, containers)
		case row != nil && persist.AccountField(row.Class) != nil:
			err = u.deleteUnlessSold(ctx, row)
		default:
			err = u.deleteObject(ctx, id)
		}
		if belongings.IsStale(err) {
			return u.sleep(ctx, firstLook)
		}
		if err != nil {
			return err
		}
		deleted[id] = true
	}
	return nil
}

// evict moves the objects of other accounts out of those that are about to be deleted. The caller has to look again:
// it leaves out those that have changed meanwhile.
func (u *AuthUD) evict(ctx context.Context, set *belongings.Set) error {
	w := u.world(ctx)
	changes, err := w.Evictions(set)
	for i := 0; err == nil && i < len(changes); i++ {
		var to do.Location
		to, err = w.Evict(changes[i])
		if row := changes[i].Old; err == nil {
			u.log.Info("accounts: moved out of an object that is being deleted",
				"do", row.ID, "class", row.Class.Name(), "account", row.Account(), "parent", to.Parent, "zone", to.Zone)
		}
	}

	switch {
	case belongings.IsStale(err):
		return u.sleep(ctx, lastLook)
	case err != nil:
		return fmt.Errorf("move the objects of other accounts out: %w", err)
	}
	return nil
}

// awaitSweep waits until the rows inside of some deleted objects are gone, too.
func (u *AuthUD) awaitSweep(ctx context.Context, deleted []*belongings.Row) error {
	for pause := firstLook; ; pause = lookPauses.Next(pause) {
		swept, err := u.world(ctx).Swept(deleted)
		if err != nil || swept {
			return err
		}
		if err := u.sleep(ctx, pause); err != nil {
			return err
		}
	}
}
