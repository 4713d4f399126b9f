package wire

import (
	"fmt"

	"github.com/otpd/otpd/fields"
)

// A Level, for otpd's own packages, names all that the processes of a world may write: messages, packets, keywords,
// saved worlds and otpd's own tables. The database has the world's level, as its format. A release reads each level
// that it speaks, and writes only the world's, so neighbouring releases can share a world.
//
// CONTRIBUTING.md says how to add a level.
type Level uint64

// The levels that this release speaks, for otpd's own packages.
const (
	OldestLevel Level = 6
	NewestLevel Level = 6
)

// newKeywords has the keywords that each level above OldestLevel adds.
var newKeywords = map[Level]fields.Words{}

// Keywords returns those that a schema may have at a level.
func (l Level) Keywords() fields.Words {
	known := fields.KnownWords()
	for level, words := range newKeywords {
		if level > l {
			known &^= words
		}
	}
	return known
}

// Lacks returns which of some keywords a schema may not have at a level.
func (l Level) Lacks(words fields.Words) fields.Words { return words &^ l.Keywords() }

// Levels, for otpd's own packages, are those that a release speaks. They are zero for a release without levels.
type Levels struct {
	Oldest Level `json:"oldest"`
	Newest Level `json:"newest"`
}

// Spoken, for otpd's own packages, returns the levels of this release.
func Spoken() Levels { return Levels{OldestLevel, NewestLevel} }

// Has reports whether l is one of the levels.
func (r Levels) Has(l Level) bool { return r.Oldest <= l && l <= r.Newest }

// String returns "level 6", or "levels 6 to 7".
func (r Levels) String() string {
	if r.Oldest == r.Newest {
		return fmt.Sprint("level ", r.Oldest)
	}
	return fmt.Sprintf("levels %d to %d", r.Oldest, r.Newest)
}

// Word returns the word by which a daemon says that it speaks a level, in its row and in its data directory.
func (l Level) Word() string { return fmt.Sprint("level", uint64(l)) }

// Words returns the Word of each level, with spaces between them.
func (r Levels) Words() string {
	words := r.Oldest.Word()
	for l := r.Oldest + 1; l <= r.Newest; l++ {
		words += " " + l.Word()
	}
	return words
}
