package belongings

import (
	"context"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/sys/sleep"
	"github.com/otpd/otpd/wire"
)

// Naming returns the rows whose indexed field Account has the id of an account.
func (w *World) Naming(account do.ID) (map[do.ID]*Row, error) {
	var all []*Row
	for _, class := range w.ownedClasses() {
		rows, err := w.PointingTo(class, persist.AccountField(class), account)
		if err != nil {
			return nil, err
		}
		all = append(all, rows...)
	}
	return byID(all), nil
}

// CountNaming returns how many rows Naming would return.
func (w *World) CountNaming(account do.ID) (n int, err error) {
	value := fields.AppendBin(nil, account[:])
	for _, class := range w.ownedClasses() {
		where := []wire.DBCondition{{Field: persist.AccountField(class).Number, Is: wire.Equal, Value: value}}
		counted, err := ask[*wire.DBCounted](w, do.Control(do.RoleDatabase), func(context uint32) wire.Body {
			return &wire.DBSelect{Context: context, Class: class.Number(), Where: where, Count: true}
		})
		if err != nil {
			return 0, err
		}
		n += int(counted.Count)
	}
	return n, nil
}

func (w *World) ownedClasses() (classes []*do.Class) {
	for _, class := range w.Schema.Classes() {
		if f := persist.AccountField(class); f != nil && IsIndexed(f) {
			classes = append(classes, class)
		}
	}
	return classes
}

// ByID returns the Rows of a set by their ids.
func (s *Set) ByID() map[do.ID]*Row { return byID(s.Rows) }

// Unsold reads a row again, and returns nil if it is gone. The error is stale if it has got another account.
func (w *World) Unsold(old *Row) (*Row, error) {
	row, err := w.Get(old.ID)
	if row != nil && row.Account() != old.Account() {
		return nil, changingHands(row)
	}
	return row, err
}

// Childless returns the rows of a set that have never had other rows below them.
func (s *Set) Childless() map[do.ID]*Row {
	rows := map[do.ID]*Row{}
	for _, row := range s.Rows {
		if !row.mayHaveChildren() {
			rows[row.ID] = row
		}
	}
	return rows
}

// DeleteChildless deletes some of the Childless rows in one transaction. It deletes nothing if one is in memory or has
// changed. A row also changes when it gets its first child.
func (w *World) DeleteChildless(rows []*Row) error {
	changes := make([]Change, len(rows))
	for i, row := range rows {
		changes[i].Old = row
	}
	return w.Commit(changes)
}

// AwaitGone returns those of an account's former rows that its deletion has removed. The others have passed to another
// player meanwhile. It waits for the rows inside of deleted objects, which States remove in the background.
func (w *World) AwaitGone(ctx context.Context, rows []*Row) (list []*Row, err error) {
	const pause = 50 * time.Millisecond

	gone := map[do.ID]bool{}
	for _, old := range parentsFirst(rows, func(r *Row) (id, parent do.ID) { return r.ID, r.Location().Parent }) {
		row, err := w.Get(old.ID)
		for row != nil && persist.ComesWithZone(row.Class) && gone[row.Location().Parent] {
			if !sleep.For(ctx, pause) {
				return nil, ctx.Err()
			}
			row, err = w.Get(old.ID)
		}
		if err != nil {
			return nil, err
		}

		if row == nil {
			gone[old.ID] = true
			list = append(list, old)
		}
	}
	return list, nil
}
