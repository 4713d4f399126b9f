package stateserver

import (
	"math"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/wire"
)

// A single daemon writes the images of what has changed to its journal, before anybody hears of the change. This file
// has what the journal leaves out, and what a State refuses while the journal has failed.

// journalPage is how many unchanged objects a new journal gets at a time, so that a large world does not stand still.
const journalPage = 1024

// Journal returns all that has changed since the last call, and a page of what the State knew at Follow. It returns nil
// if there is neither. Objects whose only changes are plain steps are left for a call with steps, because their images
// would cost more than the steps themselves.
func (im *Images) Journal(steps bool) *wire.Replica {
	c := im.state.changed
	if steps {
		c.addSteps()
	}
	if c.left() == 0 {
		return nil
	}

	var later []do.ID
	if len(c.known) > journalPage {
		c.known, later = c.known[:journalPage], c.known[journalPage:]
	}
	r := im.advance(c, math.MaxInt)
	c.known = later

	for i := range r.Images {
		img := &r.Images[i]
		alive := img.Is.Has(wire.ImageAlive)

		// An object that is on its way back from the last daemon has its ram fields only in the restorer.
		if old := im.state.restorer.loading[img.Entry.DO]; old != nil && !alive {
			img.Entry, img.Is = old.Entry, old.Is
			if len(img.Row) == 0 {
				img.Row = old.Row
			}
		}

		// An AI that outlives the daemon ignores updates that are not newer than the last step that it has heard of.
		if alive && len(im.state.class(img.Entry.Class).latest) > 0 {
			img.Entry.Version.N += looseJump
		}
	}
	return r
}

// addSteps makes the plain steps due that were left out so far.
func (c *changes) addSteps() {
	for _, id := range c.stepped.ids {
		c.add(id)
	}
	clear(c.stepped.noted)
	c.stepped.ids = c.stepped.ids[:0]
}

// Schema returns the schema of the values in the images, or nil if the State has none yet.
func (im *Images) Schema() *do.Schema { return im.state.schema }

// isPlainStep reports whether the journal may leave out a lone set for a while. One in looseSets is never left out, so
// an object's version stays within looseJump of the journal's.
func (fs *fieldSets) isPlainStep(o *object, c *checked) bool {
	return fs.changed != nil && c.latest && o.n%looseSets != looseSets-1 && !fs.changesRow(o, c)
}

// mayLeaveUnwritten returns why a change of a class's row would be kept nowhere but in memory, or nil.
func (rs *rows) mayLeaveUnwritten(class uint32) *wire.Failed {
	if !rs.journalFailed {
		return nil
	}
	if rs.isAway() {
		return refused(wire.CodeAway, "")
	}
	if code := rs.refusing[class].code; code != wire.CodeOK {
		return refused(code, "")
	}
	for _, other := range rs.refusing {
		if other.code == wire.CodeDiskFull { // all tables are on that disk
			return refused(other.code, "")
		}
	}
	return nil
}

// mayKeep returns why the stored changes of some steps would be kept nowhere but in memory, or nil. It lets those pass
// that cannot be asked for again: the last writes of a logout, and the end of a handler that has had an effect.
func (s *State) mayKeep(ops ...wire.Op) (refusal *wire.Failed) {
	if !s.rows.journalFailed {
		return nil
	}
	if slices.ContainsFunc(ops, func(op wire.Op) bool { return op.Kind == wire.OpLeave || op.Final }) {
		return nil
	}

	s.storedBy(ops, func(k *class) {
		if refusal == nil {
			refusal = s.rows.mayLeaveUnwritten(k.number)
		}
	})
	return refusal
}
