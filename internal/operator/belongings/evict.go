package belongings

import (
	"errors"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// Evictions returns the changes that save the foreign objects in a set from being deleted with it. Each goes to where
// its outermost container is. If no persistent object can stay there, it gets no location.
func (w *World) Evictions(set *Set) (changes []Change, err error) {
	doomed := byID(set.Rows)
	for _, foreign := range set.Foreign {
		container := foreign
		for range doomed { // rows that somebody has edited may form a cycle
			parent := doomed[container.Location().Parent]
			if parent == nil {
				break
			}
			container = parent
		}

		old, err := w.refresh(foreign)
		if err != nil {
			return nil, err
		}
		parent := container.Location().Parent
		lasting, err := w.isLasting(parent)
		if err != nil {
			return nil, err
		}

		if lasting && doomed[parent] == nil {
			changes = append(changes, Change{old, old.inPlaceOf(container)})
		} else {
			changes = append(changes, Change{old, old.at(do.Location{})})
		}
	}
	return changes, nil
}

// isLasting reports whether an object may be the parent of those that come with their zone.
func (w *World) isLasting(id do.ID) (bool, error) {
	if id.IsZero() || id.IsWellKnown() {
		return !id.IsZero(), nil
	}
	row, err := w.Get(id)
	return row != nil && row.Class.Traits().Persistent, err
}

// Evict makes one of the Evictions, and returns where the object is now. If its place is full, it gets no location.
func (w *World) Evict(c Change) (do.Location, error) {
	err := w.Commit([]Change{c})
	if errors.Is(err, wire.CodeFull) {
		c.New = c.Old.at(do.Location{})
		err = w.Commit([]Change{c})
	}
	return c.New.Location(), err
}
