package accounts

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/stored/messagerow"
	"github.com/otpd/otpd/internal/sys/backoff"
	"github.com/otpd/otpd/wire"
)

// hookPatience is how long a call of DeleteAccount waits while none of its hooks ends.
const hookPatience = 5 * time.Second

var hookPauses = backoff.Doubling{First: 2 * time.Millisecond, Max: lastLook}

// errHooksPending is wrapped by the error of a deletion that a deletionResumer will finish.
var errHooksPending = errors.New("hooks are pending")

// runHooksFirst lets the objects of a locked account hear of its deletion, before anything is erased. It returns what
// belongs to the account afterwards.
func (u *AuthUD) runHooksFirst(
	ctx context.Context, a *account, known *property, patience time.Duration,
) (*property, error) {
	if !u.world(ctx).HasEraseHooks(known.Set) {
		return known, nil
	}

	// A hook has to see what an avatar's last handlers have saved. The things on a map stay in memory, since
	// a courier that misses one there waits for its zone to load it.
	rows := known.ByID()
	u.endObjects(ctx, slices.DeleteFunc(slices.Clone(known.listed), func(id do.ID) bool {
		return rows[id] != nil && persist.ComesWithZone(rows[id].Class)
	}))

	return u.belongingsAfterHooks(ctx, a, patience)
}

// belongingsAfterHooks is newestBelongings, once each of these objects has had its hook. A hook may add objects, or
// give its own away, so the list is made again after any has run.
func (u *AuthUD) belongingsAfterHooks(ctx context.Context, a *account, patience time.Duration) (*property, error) {
	w := u.world(ctx)
	if !messagerow.BeforeErase.IsIn(w.Schema) {
		return u.newestBelongings(ctx, a)
	}

	for {
		owned, done, err := u.sendHooks(ctx, a)
		if err == nil && !done {
			err = u.awaitHooks(ctx, a.id, owned.Set, patience)
		}
		if errors.Is(err, errRacedHooks) {
			err = u.sleep(ctx, firstLook)
		}
		if err != nil || done {
			return owned, err
		}
	}
}

// sendHooks lists the belongings, and sends the hooks that are missing. done says that all had run before that.
func (u *AuthUD) sendHooks(ctx context.Context, a *account) (owned *property, done bool, err error) {
	// Another process may be at the same deletion. In this order, a hook that counts as sent is either still awaited,
	// or its effects are in the list.
	w := u.world(ctx)
	told, err := w.ToldOf(a.id)
	if err != nil {
		return nil, false, err
	}
	d, err := w.DeletionOf(a.id)
	if err != nil {
		return nil, false, err
	}
	owned, err = u.newestBelongings(ctx, a)
	if err != nil {
		return nil, false, err
	}

	if d != nil {
		if err := w.TakeBack(d.Narrow(owned.Set)); err != nil {
			return nil, false, raced(err)
		}
	}
	if untold := w.Untold(a.id, owned.Set, told); len(untold) > 0 {
		u.resumer.hurry()
		return owned, false, raced(w.SendEraseHooks(a.id, untold))
	}
	if d != nil && len(d.Awaited) > 0 {
		return owned, false, nil
	}

	if d != nil || len(told) > 0 { // there has been time for an unban
		err = w.CheckLock(a.id)
	}
	return owned, err == nil, err
}

// errRacedHooks says that a courier or another deletion has changed a row first.
var errRacedHooks = errors.New("the hooks have changed")

func raced(err error) error {
	if belongings.IsStale(err) && !errors.Is(err, belongings.ErrDeleted) {
		return errRacedHooks
	}
	return err
}

// awaitHooks waits until the hooks of a set have run, or the deletion has given up on them. It fails if none of them
// has ended for the time of patience.
func (u *AuthUD) awaitHooks(ctx context.Context, account do.ID, set *belongings.Set, patience time.Duration) error {
	w := u.world(ctx)
	left, since := math.MaxInt, u.now()
	for pause := hookPauses.First; ; pause = hookPauses.Next(pause) {
		d, err := w.DeletionOf(account)
		if d == nil {
			return err
		}
		d.Narrow(set)
		if len(d.Awaited) == 0 {
			return nil
		}

		overdue, err := w.IsOverdue(d)
		if err != nil {
			return raced(err)
		}
		if overdue {
			return u.skipHooks(w, d)
		}

		if len(d.Awaited) < left {
			left, since = len(d.Awaited), u.now()
		}
		if u.now().Sub(since) >= patience {
			text := "the account is locked, and " + d.Describe(false)
			return fmt.Errorf("%w: %w", errHooksPending, refused(wire.CodeNotReady, text))
		}
		if err := u.sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func (u *AuthUD) skipHooks(w *belongings.World, d *belongings.Deletion) error {
	if err := w.SkipAwaited(d); err != nil {
		return raced(err)
	}

	first := &d.Awaited[0]
	u.log.Warn("accounts: a deletion has waited an hour for its hooks, and goes on without them", "do", d.Account(),
		"skipped", len(d.Awaited), "first", first.Name(), "target", first.Target, "state", first.State)
	return nil
}

// endDeletion removes what a deletion has stored about its hooks, once the account is gone or unlocked.
func (u *AuthUD) endDeletion(ctx context.Context, account do.ID) error {
	w := u.world(ctx)
	if !messagerow.BeforeErase.IsIn(w.Schema) {
		return nil
	}
	return w.EndDeletion(account)
}

// hasSentHooks reports whether the deletion of an account goes on by itself.
func (u *AuthUD) hasSentHooks(ctx context.Context, account do.ID) (bool, error) {
	d, err := u.world(ctx).DeletionOf(account)
	return d != nil, err
}

// checkEraseHooks refuses a hook of this program that no deletion would ever send.
func checkEraseHooks(own *do.Schema, cfg Config) error {
	for _, class := range own.Classes() {
		canBelong := cfg.Belongings != nil || persist.AccountField(class) != nil || persist.ComesWithZone(class)
		if messagerow.BeforeErase.IsOf(own, class) && !canBelong {
			return fmt.Errorf("%w: %s has OnBeforeErase, but never belongs to an account: "+
				"give it a field Account, or list its objects in Belongings", ErrConfig, class)
		}
	}
	return nil
}
