package accounts

import (
	"context"
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/operator/belongings"
	"github.com/otpd/otpd/internal/repository/aicore"
	"github.com/otpd/otpd/wire"
)

// deleteContainer is deleteObject for an object into which other players can put theirs. Erasing the ledger and the
// other objects may have taken many seconds, so it reads the contents again.
func (u *AuthUD) deleteContainer(ctx context.Context, id do.ID, containers map[do.ID]*belongings.Row) error {
	if err := aicore.Of(u.repo).FlushRows(ctx, false); err != nil {
		return err
	}

	w := u.world(ctx)
	contents, err := w.Contents(id, containers)
	if len(contents) == 0 {
		return err
	}
	return u.deletePersistent(ctx, contents[0], func() error { return w.DeleteContainer(contents) })
}

// deleteUnlessSold is deleteObject for an object that names an account. The error is stale if it has another by now.
func (u *AuthUD) deleteUnlessSold(ctx context.Context, listed *belongings.Row) error {
	w := u.world(ctx)
	row, err := w.Unsold(listed)
	switch {
	case err != nil:
		return err
	case row == nil:
		return u.deleteObject(ctx, listed.ID)
	case row.Class.Traits().Persistent:
		return u.deletePersistent(ctx, row, func() error { return w.DeleteUnsold(row) })
	}

	// Its last handler may still change the row, so that is read again.
	u.endObjects(ctx, []do.ID{row.ID})
	if err := u.awaitRows(ctx, row.ID); err != nil {
		return err
	}

	row, err = w.Unsold(listed)
	if row == nil {
		return err
	}
	return w.DeleteChildless([]*belongings.Row{row})
}

// deletePersistent activates an object, since only then the rows below it go along, and calls erase.
func (u *AuthUD) deletePersistent(ctx context.Context, row *belongings.Row, erase func() error) error {
	object := do.ObjectChannel(row.ID)
	_, err := u.repo.Request(ctx, object, func(c uint32) wire.Body {
		return &wire.Activate{Context: c, DO: row.ID, Class: wire.AnyClass}
	})
	activated := err == nil
	if !activated && !errors.Is(err, wire.CodeActive) {
		return err
	}

	if err := erase(); err != nil {
		if activated && !persist.ComesWithZone(row.Class) { // or its buyer could not activate it
			u.endObjects(ctx, []do.ID{row.ID})
		}
		return err
	}
	return u.awaitRows(ctx, row.ID) // the row of the account must not go first
}

func (u *AuthUD) awaitRows(ctx context.Context, id do.ID) error {
	_, err := u.repo.Request(ctx, do.ObjectChannel(id), func(c uint32) wire.Body {
		return &wire.AwaitRows{Context: c, DO: id}
	})
	return err
}
