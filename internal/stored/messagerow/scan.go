package messagerow

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// scanPage is how many messages Scan reads at once. It may have no use for most of them.
const scanPage = 32

// Scan visits the messages to some objects. If visit returns false, it skips the others of that target. ask sends a
// query of the class of messages to the database.
//
// It follows the index of the targets, and one query covers all targets that its page reaches. So many targets with few
// messages cost few queries, and so do few targets among many messages.
func Scan(targets []do.ID, ask func(wire.DBSelect) (*wire.DBFound, error), visit func(Row) bool) error {
	left := slices.Compact(slices.SortedFunc(slices.Values(targets), do.ID.Compare))

	for after := (do.ID{}); len(left) > 0; {
		from := wire.DBOrder{Field: FieldTarget, Value: ID(left[0])}
		page, err := ask(wire.DBSelect{Order: []wire.DBOrder{from}, After: after, Limit: scanPage})
		if err != nil {
			return err
		}

		var row Row
		for i := range page.Objects {
			row = Read(&page.Objects[i])
			next, wanted := slices.BinarySearchFunc(left, row.Target, do.ID.Compare)
			if wanted && !visit(row) {
				next++
			}
			left = left[next:]
		}
		if len(page.Objects) < scanPage {
			return nil
		}

		after = do.ID{}
		if len(left) > 0 && left[0] == row.Target { // the page has ended among its messages
			after = row.ID
		}
	}
	return nil
}
