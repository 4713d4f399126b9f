package clientagent

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// hiddenBy returns the entry of the object or the ancestor that hides an object from the session, or nil.
func (x *explanation) hiddenBy(e *wire.Entry) *wire.Entry {
	if !x.s.schema.hides {
		return nil
	}

	for range len(x.facts.Objects) { // facts from different moments may form a cycle
		if e == nil || x.t.alwaysSees(e.DO) {
			break
		}

		class := x.s.schema.current.ByNumber(e.Class)
		if hiddenInEntry(class, e.Fields) && !x.t.inParty(partyAfter(class, e.Fields, 0)) {
			return e
		}
		if e.Location.IsZero() || !x.has(e.Location.Parent) {
			break
		}
		e = x.facts.entry(e.Location.Parent)
	}
	return nil
}

// hidden explains an object that is hidden, or below one that is.
func (x *explanation) hidden(by *wire.Entry) {
	class := x.s.schema.current.ByNumber(by.Class)
	field := class.Marked(fields.Hidden).Name
	if by.DO == x.Object.ID {
		x.because(CauseHidden, "It is hidden: its field %s is true.", field)
	} else {
		x.because(CauseParentHidden, "It is below %s, which is hidden: its field %s is true.", by.DO, field)
	}

	if party := partyAfter(class, by.Fields, 0); party != 0 {
		x.note("Party %d sees %s, but the session owns no object in that party.", party, by.DO)
	}
	if watcher := x.watchField(x.Object.ID, 0); watcher != "" && x.t.state == wire.StateEstablished {
		x.note("%s names it, but does not have the keyword seehidden.", watcher)
	}
	x.fix("Set %s to false, or name %s in a watch field with seehidden.", field, by.DO)
}

// noteSecrets says why a session gets more of an object than others do.
func (x *explanation) noteSecrets(k *knownObject) {
	o := k.o
	switch revealer := x.watchField(o.id, fields.SeeHidden); {
	case !o.hidden:
	case k.owned:
		x.note("It is hidden, but not from its owner.")
	case revealer != "":
		x.note("It is hidden. %s has seehidden, and reveals it.", revealer)
	case x.t.inParty(o.party):
		x.note("It is hidden, but the session owns an object in its party, %d.", o.party)
	}

	switch opener := x.watchField(o.id, fields.SeeWatched); {
	case !hasWatched(o.class):
	case opener != "":
		x.note("%s has seewatched, and reveals its watched fields.", opener)
	default:
		x.note("No watch field with seewatched names it, so its watched fields look as if they had never been set.")
	}
}

// hasWords reports whether a field has some keywords. It may be nil.
func hasWords(f *do.Field, words fields.Words) bool { return f != nil && f.Has(words) }

// absentAncestor returns the ancestor that keeps an object from its watchers by not being in memory, or zero.
func (x *explanation) absentAncestor(e *wire.Entry) do.ID {
	if !x.s.schema.hides || x.t.alwaysSees(e.DO) {
		return do.ID{}
	}

	for range len(x.facts.Objects) {
		parent := e.Location.Parent
		if parent.IsZero() || x.t.alwaysSees(parent) || !x.has(parent) {
			break
		}

		e = x.facts.entry(parent)
		switch {
		case e == nil && parent.IsWellKnown():
			return do.ID{}
		case e == nil:
			return parent
		}
	}
	return do.ID{}
}

// belowAbsent explains a watched object that has an absentAncestor.
func (x *explanation) belowAbsent(ancestor do.ID) {
	x.because(CauseNoParent, "It is below %s, which is not in memory, and so may be hidden.", ancestor)
	x.fix("Create or activate %s, or move the object to a parent that exists.", ancestor)
}
