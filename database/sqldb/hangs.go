package sqldb

import (
	"context"
	"time"
)

// NoteHang, for otpd's own packages, records when a role has hung, and returns when it had before. That is zero if it
// never has. The record outlives the daemon, which may exit because of the hang.
func (b *Backend) NoteHang(ctx context.Context, role string, now time.Time) (before time.Time, err error) {
	prefix := "last hang of " + role + ": "
	err = b.engine.transact(ctx, writing, func(tx transaction) error {
		text, err := b.readEntry(ctx, tx, prefix)
		if err != nil {
			return err
		}

		before, _ = time.Parse(time.RFC3339, text) // zero without the entry
		return b.writeEntry(ctx, tx, prefix, now.UTC().Format(time.RFC3339))
	})
	return before, during("record a hang", err)
}
