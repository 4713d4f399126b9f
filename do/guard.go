package do

import (
	"strings"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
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
// others the schema that it enforces: see evolve.Unguarded.
//
// A word of do.Object is guarded in the same way, and stands before the brace of its class.

// guarded returns the guarded keywords that the schema has.
func (s *Schema) guarded() (w fields.Words) {
	for _, c := range s.classes {
		w |= fields.Words(c.ownTraits.guarded())
		for i := range c.own {
			w |= c.own[i].AllWords()
			if c.own[i].SavesWithoutLatest() {
				w |= fields.WordOf(lex.SaveWithoutLatest)
			}
		}
	}
	return w.Guarded()
}

// guarded returns the traits that are in fields.Guarded, as each new one must be.
func (t Traits) guarded() (k fields.Keyword) {
	if t.OnMap {
		k |= fields.OnMap
	}
	return k
}

// guardedComments returns a comment for each guarded keyword in w, the oldest first. Each begins with a space.
func guardedComments(w fields.Words) (comments []string) {
	for word := range strings.FieldsSeq(w.Guarded().String()) {
		comments = append(comments, " "+decl.GuardedOpen+word+" "+laterClose)
	}
	return comments
}
