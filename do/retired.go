package do

import (
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/fields"
)

// A field that a game has replaced by Gone stays in the cluster's schema, with its values, so that the release before can run again. It is
// only marked as retired. Programs that do not know the mark take the field for one that is in use, which is what a rollback needs.

// idleWords are the keywords that have no effect on a retired field.
const idleWords = fields.Required | clients | fields.Hearers&^fields.AIRecv | fields.Marks | fields.Watch

// Enforced returns s as servers apply it: its retired fields keep their values, but clients can neither see nor set them, and they mark
// nothing. Text and Fingerprint are those of s. Games do not use it.
func (s *Schema) Enforced() *Schema {
	if !slices.ContainsFunc(s.classes, func(c *Class) bool { return slices.ContainsFunc(c.own, isRetired) }) {
		return s
	}
	e, err := ParseSchema(s.text)
	if err != nil {
		panic(err) // it is the text of a schema
	}
	e.marks = 0
	for _, c := range e.classes {
		c.marks = 0
		for _, f := range c.fields {
			if f.Retired() {
				if f.Keywords &^= idleWords; f.Stored() {
					f.Keywords |= fields.RAM
				}
			}
			c.marks |= f.Keywords & (fields.Marks | fields.Watch)
		}
		e.marks |= c.marks
	}
	return e
}

// Retired reports whether the game has replaced the field by Gone, and the cluster only keeps it for a rollback. A molecular field is retired
// if a part is.
func (f *Field) Retired() bool {
	return f.Class.own[f.Number.Index()].Retired || slices.ContainsFunc(f.Parts, (*Field).Retired)
}

func isRetired(f FieldDecl) bool { return f.Retired }

// unused reports whether the declaration is only there to keep its number.
func (f *FieldDecl) unused() bool { return f.Gone || f.Retired }

// keeper decides whether a field that is gone in one of two schemas stays declared when they are merged.
type keeper func(f *FieldDecl) bool

// keepers are tried in turn until the merged schema is valid: a class may have only one field with each mark, for example.
var keepers = []keeper{
	func(*FieldDecl) bool { return true },
	func(f *FieldDecl) bool {
		return f.Kind != FieldMolecular && !f.Keywords.Any(fields.Marks|fields.Input|fields.Predicted)
	},
	func(*FieldDecl) bool { return false },
}

// hasName reports whether a class or one of its subclasses has a field with that name, which some databases compare without case.
func (c *Class) hasName(name string) bool {
	return slices.ContainsFunc(c.schema.classes, func(k *Class) bool {
		return k.IsA(c) && slices.ContainsFunc(k.fields, func(f *Field) bool { return strings.EqualFold(f.Name, name) })
	})
}

// checkStored refuses an offer with a db field that the merged schema lacks: the program would run with zeros in place of its values.
func checkStored(merged, offered *Schema) error {
	for _, c := range offered.classes {
		for i, f := range c.own {
			if !f.unused() && f.Keywords.Has(fields.DB) && merged.byName[c.name].own[i].Gone {
				return fmt.Errorf("class %s: field %d (%s) is gone in the old schema, where another field has taken its name or its keyword: "+
					"put a do.Gone in its place, or stop the daemon and run otpd migrate up --replace with the new schema", c, i, f.Name)
			}
		}
	}
	return nil
}
