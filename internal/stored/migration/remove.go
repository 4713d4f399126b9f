package migration

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/wire"
)

// ErrRemoved is what Class.Row returns for a row that a step has removed. The caller deletes the row, and calls
// Class.Removed.
var ErrRemoved = errors.New("a step has removed the object")

// Remove is migrate.Row.Remove.
func (r *StepRow) Remove() { r.row.removed = true }

// Removed gives a removed object a tombstone if there may be rows below it, which the next daemon then deletes. parent
// is the decl.ParentField of its row.
func (k *Class) Removed(id do.ID, parent bool) {
	traits := k.To.Traits()
	if !traits.Persistent || !parent && !id.IsWellKnown() && traits.Paged == 0 {
		return
	}

	p := &k.change.places
	p.tombs[id] = struct{}{}
	if k.To.Marks().Has(fields.Grid) {
		p.freedGrids = append(p.freedGrids, id)
	}
}

// removeImage takes a removed object out of the saved world.
func (k *Class) removeImage(img *wire.Image) {
	if len(img.Row) > 0 {
		_, unwritten := img.Row[0].Fields.Get(decl.ParentField)
		k.Removed(img.Entry.DO, img.Row[0].Parent || unwritten)
	}

	img.Is, img.Row = 0, nil
	k.change.world.removed = append(k.change.world.removed, img.Entry.DO)
}

// unloadBelowRemoved takes the objects and zones below removed objects out of memory. Their unwritten changes stay.
func (w *worldChange) unloadBelowRemoved() {
	if len(w.removed) == 0 {
		return
	}

	below := map[do.ID][]*wire.Image{}
	for i := range w.images {
		img := &w.images[i]
		if z := zoneOf(img); z != nil {
			below[z.At.Parent] = append(below[z.At.Parent], img)
		} else if img.Is != 0 {
			below[img.Entry.Location.Parent] = append(below[img.Entry.Location.Parent], img)
		}
	}

	for gone := slices.Clone(w.removed); len(gone) > 0; gone = gone[1:] {
		for _, img := range below[gone[0]] {
			img.Is, img.Open = 0, nil
			gone = append(gone, img.Entry.DO)
		}
		delete(below, gone[0])
	}
}

// zoneOf returns the awake zone that an image stands for, or nil.
func zoneOf(img *wire.Image) *wire.ZoneState {
	for _, m := range img.Open {
		if z, ok := m.Body.(*wire.ZoneState); ok {
			return z
		}
	}
	return nil
}

// erases reports whether the unwritten changes of a row say that it has to go.
func erases(unwritten fields.Map) bool {
	kind, has := unwritten.Get(decl.PlaceField - 1)
	n, _, _ := fields.ReadUint(kind)
	return has && n == uint64(wire.DBWriteErase)
}
