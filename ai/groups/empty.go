package groups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
)

// A group that DeleteEmpty has found empty is marked: its Expires is never plus the time of that moment, so it needs no
// column. Add removes the mark after it has stored the member, and DeleteEmpty retires only a marked group. Both do so
// by compare-and-set, so a member is never added to a group that is then deleted as empty.

// DeleteEmpty deletes the groups that an earlier call has found empty at least idle ago, and that nobody has joined
// since. It returns how many they were. It looks only at groups without a time to live whose names begin with prefix,
// and makes a query for each. Call it from a timer, in any number of processes.
func DeleteEmpty(ctx context.Context, r *ai.Repository, prefix string, idle time.Duration) (int, error) {
	var last *ai.Row[AccountGroup]
	count := 0
	for {
		rows, err := ai.Select(ctx, r, ai.Order{By: "Name"}, last, page, ai.Prefix("Name", prefix))
		if err != nil {
			return count, fmt.Errorf("groups: delete empty groups: %w", err)
		}

		for _, row := range rows {
			deleted, err := deleteIfEmpty(ctx, r, row, idle)
			if ignore(err, ai.CodeConflict, ai.CodeNoObject) != nil {
				return count, fmt.Errorf("groups: delete empty group %s: %w", row.ID, err)
			}
			if deleted {
				count++
			}
		}

		if len(rows) < page {
			return count, nil
		}
		last = &rows[len(rows)-1]
	}
}

// deleteIfEmpty marks a group that is empty, or deletes it if its mark is old enough.
func deleteIfEmpty(ctx context.Context, r *ai.Repository, row ai.Row[AccountGroup], idle time.Duration) (bool, error) {
	if row.Object.Expires < never {
		return false, nil
	}

	members, err := ai.Query[GroupMember](ctx, r, "GroupID", row.ID, 1)
	if err != nil {
		return false, err
	}

	// The caller needs the row as it was read, to ask for the next page.
	row.Object = &AccountGroup{Name: row.Object.Name, Expires: row.Object.Expires}

	switch {
	case len(members) > 0:
		return false, unmark(ctx, r, row)
	case row.Object.Expires == never:
		row.Object.Expires = never + r.Now().UnixMilli()
		_, err := ai.Store(ctx, r, row.ID, row.Object, row.Version)
		return false, err
	case r.Now().Sub(time.UnixMilli(row.Object.Expires-never)) < idle:
		return false, nil
	}

	if err := retire(ctx, r, row); err != nil {
		return false, err
	}
	return true, r.DeleteDisk(ctx, row.ID)
}

func unmark(ctx context.Context, r *ai.Repository, row ai.Row[AccountGroup]) error {
	if row.Object.Expires <= never {
		return nil
	}

	row.Object.Expires = never
	_, err := ai.Store(ctx, r, row.ID, row.Object, row.Version)
	return err
}

// loadJoined reads the row of a group that has just got a member, and removes its mark.
func loadJoined(ctx context.Context, r *ai.Repository, id do.ID) (ai.Row[AccountGroup], error) {
	for {
		row, err := ai.Load[AccountGroup](ctx, r, id)
		if err != nil {
			return row, err
		}
		if err := unmark(ctx, r, row); !errors.Is(err, ai.CodeConflict) {
			return row, err
		}
	}
}
