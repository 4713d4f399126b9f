package fields

import (
	"slices"
	"strings"
)

// Words, for otpd's own packages, is a wider Keyword. That type has 32 bits, which are used up.
// They are the low bits of Words, and the keywords that came later are above them.
type Words uint64

// keywordBits is the size of a Keyword.
const keywordBits = 32

// The later keywords, for otpd's own packages. docs/games/keywords.md is the reference for game developers.
const (
	// SeeHidden, for otpd's own packages, lets a watch field reveal the hidden objects that it names.
	SeeHidden Words = 1 << (keywordBits + iota)

	// SeeWatched, for otpd's own packages, lets a watch field reveal the watched fields of the objects that it names.
	SeeWatched

	// Ledger, for otpd's own packages, stores each change of a field, together with its cause.
	Ledger

	// Chat, for otpd's own packages, marks a field that a muted player cannot send.
	Chat

	// Detail, for otpd's own packages, marks the field that says how often the far cells of a grid are sent.
	Detail

	// saveWithoutLatest is what a schema's text calls the save= of a field that is not latest. Stored schemas have
	// that name. It is no word of a tag, and in no field's Words.
	saveWithoutLatest
)

// laterNames has their names, in the order of their bits. A new keyword is appended here. It is a string variable so
// that the linker can append a made-up keyword for the tests in internal/test/compat.
var laterNames = "seehidden seewatched ledger chat detail save_without_latest"

var laterKeywords = strings.Fields(laterNames)

// KnownWords, for otpd's own packages, returns all keywords that this release has.
func KnownWords() Words {
	return Words(Known()) | (1<<len(laterKeywords)-1)<<keywordBits
}

// WordOf, for otpd's own packages, returns the keyword with a name, or 0 if there is none.
func WordOf(name string) Words {
	if i := slices.Index(laterKeywords, name); i >= 0 {
		return 1 << (keywordBits + i)
	}

	k, _ := keywordOf(name)
	return Words(k)
}

// Has reports whether all of o are in w.
func (w Words) Has(o Words) bool { return w&o == o }

// Any reports whether at least one of o is in w.
func (w Words) Any(o Words) bool { return w&o != 0 }

// In reports whether all of w are in set. [Keyword] has the same method, so do.Field.Has takes either type.
func (w Words) In(set Words) bool { return set.Has(w) }

// Later returns the keywords of w that do not fit into a Keyword.
func (w Words) Later() Words { return w >> keywordBits << keywordBits }

// Guarded returns the keywords of w that a daemon must not skip: those in [Guarded], and all later ones.
func (w Words) Guarded() Words { return w&Words(Guarded) | w.Later() }

// Without returns w without the keywords that a text names. Other words in the text are ignored.
func (w Words) Without(text string) Words {
	for name := range strings.FieldsSeq(text) {
		w &^= WordOf(name)
	}
	return w
}

// String returns the keywords with spaces between them, the oldest first.
func (w Words) String() string {
	names := strings.Fields(Keyword(w).String())
	for _, name := range laterKeywords {
		if w.Has(WordOf(name)) {
			names = append(names, name)
		}
	}
	return strings.Join(names, " ")
}
