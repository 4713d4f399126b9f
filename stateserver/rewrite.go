package stateserver

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// errWentBack says that a row has a lower version than the State has written. The database role did not notice, because it was
// started after the failover.
var errWentBack = errors.New("the database has gone back")

// rewrite writes all active objects again, after the database has gone back and the database role could not repair it.
type rewrite struct {
	world *world
	rows  *rows
	waits *waits

	left []do.ID
}

// begin takes the versions of all rows for unknown. The values are written at the end of the Step.
func (rw *rewrite) begin() {
	rw.left = sortedIDs(rw.rows.all)
	for _, id := range rw.left {
		rw.rows.wrote(id, 0)
	}
}

// step writes the objects as one group, since nothing tells which of them belong together. A blocked object follows later: a
// transaction may be changing its row, and its memory is then out of date.
func (rw *rewrite) step() {
	var writers []*rowWriter
	rw.left = slices.DeleteFunc(rw.left, func(id do.ID) bool {
		o := rw.world.objects[id]
		if o != nil && o.row() != nil && rw.waits.blockOf(id) != nil {
			return false
		}
		if rw.world.note(id); o == nil || o.row() == nil {
			return true
		}
		for slot, f := range o.class.stored {
			if f.Keywords.Has(fields.DB) {
				rw.rows.write(o.row(), f.Number, o.value(slot))
			}
		}
		rw.rows.hurry(o.row())
		writers = append(writers, o.row())
		return true
	})
	tie(writers)
}

// appendOpen adds that an object has yet to be written again.
func (rw *rewrite) appendOpen(img *wire.Image) {
	if _, left := slices.BinarySearchFunc(rw.left, img.Entry.DO, do.ID.Compare); left {
		img.Open = append(img.Open, wire.Message{To: []do.Channel{rw.world.self}, Body: &wire.DBWentBack{}})
	}
}
