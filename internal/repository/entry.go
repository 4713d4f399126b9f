package repository

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Entry describes an object that enters, to any audience.
type Entry struct {
	ID      do.ID
	Class   uint32
	At      do.Location
	AI      do.Channel
	Owner   do.Channel
	Version do.Version
	Serial  uint16
	Fields  fields.Map
	Again   bool            // the object is here already: handlers run for what was missed
	As      fields.Relation // the audience: fields that it is shown are unset if they are missing in fields
}

// News says how a value became known, which decides whether handlers run (rule 167).
type News uint8

// The ways.
const (
	Snapshot News = iota // the object had it when it entered: no handler runs
	Earlier              // others have set it earlier, and this side was not told
	Live                 // somebody set it just now
)

// Enter takes the version, owner and serial of an entry. fresh says that the entry begins a view of the object.
func (r *Record) Enter(e Entry, fresh bool) {
	if e.Version.Compare(r.Version) > 0 {
		r.Version = e.Version
	}
	if !e.Owner.IsZero() {
		r.Owner = e.Owner
	}
	if fresh || e.As == fields.Runs {
		r.Filled = e.Version
	}
	r.Serials.Reset(e.Serial, fresh)
}

// EachEntryValue calls apply for the wanted values of an entry, and with nil for the fields that the entry covers and
// does not have.
func (r *Record) EachEntryValue(e Entry, want func(f *do.Field) bool, apply func(f *do.Field, value []byte, n News)) {
	it := e.Fields.Iter()
	more := it.Next()
	for _, f := range r.Class.Stored() { // in ascending order, like the entry's fields
		for more && it.Number() < f.Number {
			more = it.Next()
		}
		if !want(f) {
			continue
		}
		old, value := r.Values[f.Slot], []byte(nil)
		switch {
		case more && it.Number() == f.Number:
			value = it.Value()
		case !f.Keywords.ShownTo(e.As) || old == nil || f.Keywords.Has(fields.Required):
			continue
		}
		n := Snapshot
		if e.Again && !Equal(old, value) {
			n = Earlier
		}
		apply(f, value, n)
	}
}
