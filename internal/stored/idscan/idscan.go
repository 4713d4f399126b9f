// Package idscan finds the rows that have one of many ids in an indexed field.
package idscan

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Page is how many rows Scan reads at once. It may have no use for most of them.
const Page = 32

// Scan visits the rows that have one of some ids in a field. If visit returns false, it skips the other rows with that
// id. ask sends a query of the rows' class to the database.
//
// It follows the field's index, and one query covers all ids that its page reaches. So many ids with few rows cost few
// queries, and so do few ids among many rows.
func Scan(
	field fields.Number, ids []do.ID, ask func(wire.DBSelect) (*wire.DBFound, error), visit func(*wire.DBObject) bool,
) error {
	left := slices.Compact(slices.SortedFunc(slices.Values(ids), do.ID.Compare))

	for after := (do.ID{}); len(left) > 0; {
		from := wire.DBOrder{Field: field, Value: fields.AppendBin(nil, left[0][:])}
		found, err := ask(wire.DBSelect{Order: []wire.DBOrder{from}, After: after, Limit: Page})
		if err != nil {
			return err
		}

		var id do.ID
		for i := range found.Objects {
			id = idIn(&found.Objects[i], field)
			next, wanted := slices.BinarySearchFunc(left, id, do.ID.Compare)
			if wanted && !visit(&found.Objects[i]) {
				next++
			}
			left = left[next:]
		}
		if len(found.Objects) < Page {
			return nil
		}

		after = do.ID{}
		if len(left) > 0 && left[0] == id { // the page has ended among its rows
			after = found.Objects[Page-1].DO
		}
	}
	return nil
}

func idIn(row *wire.DBObject, field fields.Number) (id do.ID) {
	value, _ := row.Fields.Get(field)
	b, _, _ := fields.ReadBin(value)
	copy(id[:], b)
	return id
}
