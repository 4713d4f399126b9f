package do

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/otpd/otpd/fields"
)

// Indexes is what a schema says about the indexes of a field, besides the keywords index and unique. Schemas that differ in indexes
// are compatible. A cluster keeps each index that one of its programs has declared, so that a release can be rolled back.
type Indexes struct {
	// ThenBy names the fields that each have an index together with this one (thenby=). The caller must not change it.
	ThenBy []string
	// Added says that the field got the keyword index when it was already in the cluster's schema. Programs that were built with otpd's
	// first three releases refuse a schema with other keywords than their own, so the text hides it from them.
	Added bool
}

// indexed are the keywords of the fields that queries can use.
const indexed = fields.Index | fields.Unique

// hidden returns the keywords that only text has.
func (x Indexes) hidden() fields.Keyword {
	if x.Added {
		return fields.Index
	}
	return 0
}

// text returns the comment in a field's line, or "".
func (x Indexes) text() string {
	var words []string
	if x.Added {
		words = append(words, "addedindex")
	}
	if len(x.ThenBy) > 0 {
		words = append(words, `thenby="`+strings.Join(x.ThenBy, "|")+`"`)
	}
	return comment(fourthOpen, words)
}

// joinedIndexes returns the indexes of a cluster's field a after those of b were added.
func joinedIndexes(a, b *FieldDecl) Indexes {
	x := a.Indexes
	x.Added = x.Added || !a.Keywords.Has(fields.Index) && b.Keywords.Has(fields.Index)
	for _, name := range b.Indexes.ThenBy {
		if !slices.Contains(x.ThenBy, name) {
			x.ThenBy = append(slices.Clip(x.ThenBy), name)
		}
	}
	return x
}

// checkThenBy refuses names in thenby= that are no other indexed field. A name that no field has may be that of a removed one, in a
// cluster that has kept the index of an earlier release.
func (c *Class) checkThenBy() error {
	removed := slices.ContainsFunc(c.Ancestors(), func(a *Class) bool { return slices.ContainsFunc(a.own, func(f FieldDecl) bool { return f.Gone }) })
	for _, f := range c.own {
		if f.Indexes.Added && !f.Keywords.Has(fields.Index) {
			return &fieldError{f.At, f.Name, fmt.Errorf("%w: an added index needs the keyword index", ErrSchema)}
		}
		for i, name := range f.Indexes.ThenBy {
			second := c.byName[name]
			ok := second == nil && removed && checkName(name) == nil || second != nil && second.Keywords.Any(indexed)
			if !ok || name == f.Name || slices.Index(f.Indexes.ThenBy, name) < i {
				return &fieldError{f.At, f.Name, fmt.Errorf("%w: thenby=%s: allowed are the other index and unique fields of %s, each once", ErrSchema, name, c.name)}
			}
		}
	}
	return nil
}

// TextFor returns the text of a cluster's schema for a program with a compatible schema. It means the same as Text, but shows the keyword
// index to programs of otpd's first three releases exactly where they have it themselves. program may be nil.
func (s *Schema) TextFor(program *Schema) []byte {
	text := s.Text()
	if program == nil {
		return text
	}
	for _, c := range s.classes {
		theirs := program.byName[c.name]
		if theirs == nil {
			continue
		}
		shown := *c
		shown.own = slices.Clone(c.own)
		changed := false
		for i := range min(len(c.own), len(theirs.own)) {
			f, own := &shown.own[i], &theirs.own[i]
			added := own.Indexes.Added || !own.Keywords.Has(fields.Index)
			if f.Keywords.Has(fields.Index) && !own.Gone && f.Indexes.Added != added {
				f.Indexes.Added, changed = added, true
			}
		}
		if changed {
			text = bytes.Replace(text, []byte(classText(c, true)), []byte(classText(&shown, true)), 1)
		}
	}
	return text
}
