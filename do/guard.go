package do

import (
	"bytes"
	"crypto/sha256"
	"regexp"
	"slices"
	"strings"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
)

// A keyword in fields.Guarded is enforced by daemons. Clients and other AI programs may skip it, but a daemon must not.
// So the text of a schema has each such keyword twice:
//
//	dclass Hero {
//	  int32 Gold required broadcast /*4 hidden */;
//	};
//	//! needs an otpd that knows the keywords: hidden;
//
// The last line is the guard. No program parses it without knowing the keywords. It is in every text that can reach a
// daemon or its tools: in a game's offer, in a file, and in the database. A daemon leaves it out only when it tells
// others the schema that it enforces: see Schema.TextFor.
//
// A word of do.Object is guarded in the same way, and stands before the brace of its class.

// GuardNotice, for otpd's own packages, is in the error of any release that cannot parse a schema because of its guard.
const GuardNotice = lex.Guard

// Guarded, for otpd's own packages, returns the guarded keywords that the schema has.
func (s *Schema) Guarded() (w fields.Words) {
	for _, c := range s.classes {
		w |= fields.Words(c.ownTraits.guarded())
		for i := range c.own {
			w |= c.own[i].allWords()
			if c.own[i].savesWithoutLatest() {
				w |= fields.WordOf(lex.SaveWithoutLatest)
			}
		}
	}
	return w.Guarded()
}

// has is [Field.Has] for a declaration.
func (f *FieldDecl) has(keyword interface{ In(fields.Words) bool }) bool {
	return keyword.In(f.allWords())
}

// allWords returns Keywords and Words as one set.
func (f *FieldDecl) allWords() fields.Words { return fields.Words(f.Keywords) | f.Words }

// guarded returns the traits that are in fields.Guarded, as each new one must be.
func (t Traits) guarded() (k fields.Keyword) {
	if t.OnMap {
		k |= fields.OnMap
	}
	return k
}

// guard returns the line of the guard, or "" if the schema needs none.
func (s *Schema) guard() string {
	k := s.Guarded()
	if k == 0 {
		return ""
	}
	return "//! " + lex.Guard + " " + k.String() + ";\n"
}

// unguardedText returns Text without the guard.
func (s *Schema) unguardedText() []byte {
	guard := s.guard()
	if guard == "" {
		return s.text
	}
	return bytes.Replace(s.text, []byte("\n"+guard), []byte("\n"), 1)
}

// guardedComments returns a comment for each guarded keyword in w, the oldest first. Each begins with a space.
func guardedComments(w fields.Words) (comments []string) {
	for word := range strings.FieldsSeq(w.Guarded().String()) {
		comments = append(comments, " "+lex.GuardedOpen+word+" "+laterClose)
	}
	return comments
}

// SkippingFingerprints, for otpd's own packages, returns the fingerprints that releases compute which do not know all
// guarded keywords of the schema: without the newest one, without the two newest, and so on.
func (s *Schema) SkippingFingerprints() (sums [][32]byte) {
	text := schemaText(s, false)
	for _, word := range slices.Backward(strings.Fields(s.Guarded().String())) {
		comment := regexp.QuoteMeta(" "+lex.GuardedOpen+word) + `(="[^"]*")? ` + regexp.QuoteMeta(laterClose)
		text = regexp.MustCompile(comment).ReplaceAll(text, nil)
		sums = append(sums, sha256.Sum256(text))
	}
	return sums
}
