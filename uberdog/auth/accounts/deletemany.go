package accounts

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/belongings"
)

// How many rows one transaction deletes. Fewer than minBatch go one by one.
const (
	minBatch = 16
	maxBatch = 256
)

// batcher deletes the rows of an account that are not in memory, many at a time.
type batcher struct {
	world     *belongings.World
	childless map[do.ID]*belongings.Row // without those that have to go one by one
}

// deleteLast deletes objects at the end of a list, and returns these. If there are none, the caller deletes the last
// object by itself, which also reports any error.
func (b *batcher) deleteLast(ids []do.ID) []do.ID {
	var rows []*belongings.Row
	for _, id := range slices.Backward(ids) {
		if b.childless[id] == nil || len(rows) == maxBatch {
			break
		}
		rows = append(rows, b.childless[id])
	}

	for ; len(rows) >= minBatch; rows = rows[:len(rows)/2] {
		if b.world.DeleteChildless(rows) == nil {
			return belongings.IDs(rows)
		}
	}

	for _, row := range rows {
		delete(b.childless, row.ID)
	}
	return nil
}
