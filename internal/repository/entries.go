package repository

import (
	"bytes"
	"context"

	"github.com/otpd/otpd/do"
)

// entriesHandler returns the run of a method like OnItemsEntry for a change of a field from old to now, either of which is nil if the
// field is unset. It keeps both values, since the field may change again before the handler runs.
func (o *Object) entriesHandler(b *do.Behaviour, in *do.Instance, f *do.Field, old, now []byte, n news) *Activity {
	own := func(value []byte) []byte {
		if value == nil {
			return f.Initial()
		}
		return bytes.Clone(value)
	}
	old, now = own(old), own(now)
	return &Activity{
		What: "On" + f.Name + "Entry", Object: o, missed: n == missed,
		Task: func(ctx context.Context) error { return b.HandleEntries(ctx, in, f.Number, old, now) },
	}
}
