package database

import (
	"fmt"
	"slices"
	"strings"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/lookalike"
)

// Fold returns the key of a text in a nocase field. Two texts have the same key if they are a canonical caseless match (Unicode, section
// 3.13, D145): they differ only in case, or in how their accents are encoded. Keys are stored, so the result for a text must never change.
func Fold(text string) string {
	// ToLower is for Cherokee, whose two cases cases.Fold only exchanges.
	return norm.NFC.String(strings.ToLower(cases.Fold().String(norm.NFD.String(text))))
}

// Key returns what a text of a nocase field is kept unique, found and ordered by. That is [Fold] of it, unless the field is nolookalike: then
// texts that look alike have the same key, too.
func Key(f *do.Field, text string) string { return key(text, f.Keywords.Has(fields.NoLookalike)) }

func key(text string, byLooks bool) string {
	if byLooks {
		return lookalike.Caseless(Fold(norm.NFKD.String(text)))
	}
	return Fold(text)
}

// soughtCheck returns the check for the value of a find. Another spelling of a nocase value may be outside of the field's limits.
func soughtCheck(f *do.Field) func([]byte) error {
	if f.Keywords.Has(fields.NoCase) {
		return f.Type.Bare().Check
	}
	return f.Check
}

// Spelling is the value of a nocase field in one row.
type Spelling struct {
	ID   do.ID
	Text string
}

// namedDuplicates is how many duplicates an error lists.
const namedDuplicates = 10

// CheckSpellings returns an error that wraps ErrSchema and lists the rows, if some values of a field have the same key. A backend calls it
// before it makes the field nocase.
func CheckSpellings(f *do.Field, all []Spelling) error {
	first, count := make(map[string]Spelling, len(all)), 0
	var lines strings.Builder
	for _, s := range all {
		key := Key(f, s.Text)
		other, taken := first[key]
		if !taken {
			first[key] = s
			continue
		}
		if count++; count <= namedDuplicates {
			fmt.Fprintf(&lines, "\n\t%q (%s) and %q (%s)", other.Text, other.ID, s.Text, s.ID)
		}
	}
	if count == 0 {
		return nil
	}
	if count > namedDuplicates {
		fmt.Fprintf(&lines, "\n\tand %d more", count-namedDuplicates)
	}
	regardless := "case"
	if f.Keywords.Has(fields.NoLookalike) {
		regardless = "case and look-alike characters"
	}
	return fmt.Errorf("%w: %s cannot be unique regardless of %s, because %d of its %d values are duplicates. "+
		"Nothing was changed. Rename one of each pair, then migrate again:%s", ErrSchema, f, regardless, count, len(all), &lines)
}

// fieldWith returns a field of a schema that has the keyword, or nil.
func fieldWith(s *do.Schema, k fields.Keyword) *do.Field {
	for _, class := range s.Classes() {
		if i := slices.IndexFunc(class.Fields(), func(f *do.Field) bool { return f.Keywords.Has(k) }); i >= 0 {
			return class.Fields()[i]
		}
	}
	return nil
}
