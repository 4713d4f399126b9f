package evolve

import (
	"bytes"
	"crypto/sha256"
	"regexp"
	"slices"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// SkippingFingerprints returns the fingerprints that releases compute which do not know all
// guarded keywords of the schema: without the newest one, without the two newest, and so on.
func SkippingFingerprints(s *do.Schema) (sums [][32]byte) {
	text := private.FingerprintedText(s)
	for _, word := range slices.Backward(strings.Fields(Guarded(s).String())) {
		comment := regexp.QuoteMeta(" "+decl.GuardedOpen+word) + `(="[^"]*")? ` + `\*/`
		text = regexp.MustCompile(comment).ReplaceAll(text, nil)
		sums = append(sums, sha256.Sum256(text))
	}
	return sums
}

// Guarded returns the guarded keywords that a schema has. do/guard.go explains the guard.
func Guarded(s *do.Schema) fields.Words { return private.Guarded(s) }

// TextFor returns the text of a cluster's schema for a program with a compatible schema, or for any program if that is
// nil. The text means the same as Schema.Text, but has the keyword index in the same form as the program's own text. It
// has no guard, so that programs which do not know all keywords can read it.
func TextFor(s, program *do.Schema) []byte {
	text := s.Text()
	if program != nil {
		text = withIndexesOf(s, program).Text()
	}

	guard := decl.GuardLine(Guarded(s))
	if guard == "" {
		return text
	}
	return bytes.Replace(text, []byte("\n"+guard), []byte("\n"), 1)
}

// withIndexesOf returns s with each index marked as added, unless the program declares the field with that keyword.
func withIndexesOf(s, program *do.Schema) *do.Schema {
	classes := mapped(s.Classes(), Declaration)
	changed := false
	for _, c := range classes {
		theirs := program.Class(c.Name)
		if theirs == nil {
			continue
		}

		for i := range min(len(c.Fields), len(Own(theirs))) {
			f, own := &c.Fields[i], &Own(theirs)[i]
			added := own.Indexes.Added || !own.Keywords.Has(fields.Index)
			if f.Keywords.Has(fields.Index) && !own.Gone && f.Indexes.Added != added {
				f.Indexes.Added = added
				changed = true
			}
		}
	}
	if !changed {
		return s
	}
	return rebuilt(classes, s.UberDOGs(), s.Step())
}
