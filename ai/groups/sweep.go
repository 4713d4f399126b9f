package groups

import (
	"context"

	"github.com/otpd/otpd/ai"
)

// retire ends a group for good and frees its name, by one compare-and-set, so that it cannot be renewed while its rows are deleted. No
// group can be given the name that the row gets.
func retire(ctx context.Context, r *ai.Repository, row ai.Row[AccountGroup]) error {
	row.Object.Name, row.Object.Expires = "\t"+row.ID.String(), 0
	_, err := ai.Store(ctx, r, row.ID, row.Object, row.Version)
	return err
}

// sweepRows is how many members one sweep deletes.
const sweepRows = 4

// sweep deletes a few rows of a group that is retired or has expired. Whatever creates a row sweeps first, so such rows do not pile up, no
// process needs a timer, and no call takes long.
func sweep(ctx context.Context, r *ai.Repository) error {
	oldest, err := ai.ListBy[AccountGroup](ctx, r, ai.Order{By: "Expires"}, nil, 1)
	if len(oldest) == 0 || !expired(r, oldest[0]) {
		return err
	}
	group := oldest[0]
	if group.Object.Expires != 0 {
		if err := retire(ctx, r, group); err != nil {
			return ignore(err, ai.CodeConflict, ai.CodeNoObject)
		}
	}
	members, err := ai.Query[GroupMember](ctx, r, "GroupID", group.ID, sweepRows)
	if err != nil {
		return err
	}
	for _, m := range members {
		if err := r.DeleteDisk(ctx, m.ID); ignore(err, ai.CodeNoObject) != nil {
			return err
		}
	}
	if len(members) == sweepRows {
		return nil
	}
	return ignore(r.DeleteDisk(ctx, group.ID), ai.CodeNoObject)
}
