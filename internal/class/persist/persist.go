// Package persist says how the objects of a class are stored: which fields their rows have, whose they are, whether
// they are loaded with their zone, and what the ledger keeps of them.
package persist

import (
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/bridge"
	"github.com/otpd/otpd/internal/class/decl"
)

// private is what this package needs of the unexported parts of package do. See package bridge.
var private = bridge.Do.(interface {
	Own(c *do.Class) []decl.Field
	RowFields(c *do.Class) []*do.Field
	Ledger(c *do.Class) []*do.Field
	HasLedger(s *do.Schema) bool
})

// RowFields returns the fields of a class, with decl.PlaceField and decl.ParentField if the class is persistent.
// The caller must not change the slice.
func RowFields(c *do.Class) []*do.Field { return private.RowFields(c) }

// Ledger returns the fields whose changes are kept in the ledger, ascending by number.
func Ledger(c *do.Class) []*do.Field { return private.Ledger(c) }

// HasLedger reports whether any class has a field in the ledger. s may be nil.
func HasLedger(s *do.Schema) bool { return s != nil && private.HasLedger(s) }

// Indexes returns what the schema says about the indexes of a field, besides its keywords.
func Indexes(f *do.Field) decl.Indexes {
	if !f.Class.Traits().Persistent || f.Number < decl.PlaceField {
		return private.Own(f.Class)[f.Number.Index()].Indexes
	}
	return decl.Indexes{}
}

// ComesWithZone reports whether the objects of the class are loaded, and deleted, with the place where they are. That
// is so if it is persistent, unless it has an AccountField and lacks the word onmap.
func ComesWithZone(c *do.Class) bool {
	return c.Traits().Persistent && (c.Traits().OnMap || AccountField(c) == nil)
}

// KeepEvery is how often an AI tells a State that it still needs an object which is loaded on demand, in nanoseconds.
const KeepEvery = int64(5e9)

// ComesWithLogin reports whether the objects of the class belong to an account, and are no buildings.
func ComesWithLogin(c *do.Class) bool { return AccountField(c) != nil && !ComesWithZone(c) }

// AccountField returns the field that says which account an object belongs to: a db field
// Account that is a do.ID. It returns nil if the class has none.
func AccountField(c *do.Class) *do.Field {
	f := c.FieldByName("Account")
	if f == nil || !f.Keywords.Has(fields.DB) || f.Type == nil || f.Type.Kind() != fields.KindID {
		return nil
	}
	return f
}

// AtOnce reports whether the database keeps each change of a field. A game that has given a field latest or save= has
// accepted that some of its changes get lost.
func AtOnce(f *do.Field) bool {
	if f.Kind == do.FieldMolecular {
		return slices.ContainsFunc(f.Parts, AtOnce)
	}
	return f.Keywords.Has(fields.DB) && !f.Keywords.Has(fields.Latest) && f.Save == 0
}

// MayHoldGoods is AtOnce for the fields that can be one half of a payment. A position cannot.
func MayHoldGoods(f *do.Field) bool {
	if f.Kind == do.FieldMolecular {
		return slices.ContainsFunc(f.Parts, MayHoldGoods)
	}
	return AtOnce(f) && !f.Keywords.Has(fields.Position)
}

// MovesAtOnce is AtOnce for the move of an object. The location of an item may say who holds it. That of an avatar is
// only its place, and so is the cell of an object with a position.
func MovesAtOnce(c *do.Class, from, to do.Location) bool {
	walks := from.Parent == to.Parent && c.Marked(fields.Position) != nil
	return from != to && ComesWithZone(c) && !walks
}
