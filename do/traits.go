package do

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Traits are the words in the tag of a class's embedded Object. Subclasses inherit them, and servers enforce them. See
// docs/games/access.md.
//
//	type Dungeon struct {
//		do.Object `do:"private,autodelete=5s"`
//	}
type Traits struct {
	// AIMove (aimove): only AIs move the object. An owner that may set its position can still cross the cells of the grid that it is on.
	AIMove bool

	// Private (private): a client sees and enters the zones below the object only while it owns an object there, or if the game has
	// permitted or opened them. Objects that are further down are not covered.
	Private bool

	// AutoDelete (autodelete=), from 1s to 1h: the state server deletes the object and everything below it when clients have owned none
	// of these for that long. Rows stay in the database. Zero: never.
	AutoDelete time.Duration

	// Subclasses (subclasses): lists and queries of the class include the objects of its subclasses. Unlike the others it is not inherited,
	// and each program follows its own declaration, so adding or removing it is a compatible change.
	Subclasses bool
}

// String returns the traits as they are written in a tag.
func (t Traits) String() string {
	return strings.Join(append(t.words(time.Duration.String), t.fourthWords()...), ",")
}

// text returns the traits as they are written in a schema, behind the head of a class.
func (t Traits) text() string {
	return comment(thirdOpen, t.words(func(d time.Duration) string { return strconv.Quote(d.String()) })) + comment(fourthOpen, t.fourthWords())
}

// fourthWords returns the words that the third release does not know.
func (t Traits) fourthWords() (words []string) {
	if t.Subclasses {
		words = append(words, "subclasses")
	}
	return words
}

// enforced returns the traits on which all programs of a cluster must agree.
func (t Traits) enforced() Traits {
	t.Subclasses = false
	return t
}

func (t Traits) words(format func(time.Duration) string) (words []string) {
	if t.AIMove {
		words = append(words, "aimove")
	}
	if t.Private {
		words = append(words, "private")
	}
	if t.AutoDelete != 0 {
		words = append(words, "autodelete="+format(t.AutoDelete))
	}
	return words
}

// with adds those traits of o that are inherited. If both have AutoDelete, that of t counts.
func (t Traits) with(o Traits) Traits {
	t.AIMove, t.Private, t.AutoDelete = t.AIMove || o.AIMove, t.Private || o.Private, cmp.Or(t.AutoDelete, o.AutoDelete)
	return t
}

func (t Traits) check() error {
	if t.AutoDelete != 0 && (t.AutoDelete < time.Second || t.AutoDelete > time.Hour) {
		return fmt.Errorf("%w: autodelete=%s: allowed is 1s to 1h", ErrSchema, t.AutoDelete)
	}
	return nil
}

// parseTraits parses the tag of an embedded Object.
func parseTraits(tag string) (t Traits, err error) {
	for word := range strings.SplitSeq(tag, ",") {
		word = strings.TrimSpace(word)
		switch name, value, _ := strings.Cut(word, "="); {
		case word == "aimove":
			t.AIMove = true
		case word == "private":
			t.Private = true
		case word == "subclasses":
			t.Subclasses = true
		case name == "autodelete":
			if t.AutoDelete, err = time.ParseDuration(value); err != nil || t.AutoDelete == 0 {
				return t, fmt.Errorf("%s: write a time from 1s to 1h, as in autodelete=5s", word)
			}
		default:
			return t, fmt.Errorf("unknown word %q: allowed are aimove, private, subclasses, autodelete= and was=", word)
		}
	}
	return t, nil
}

// Traits returns the traits of the class, including inherited ones.
func (c *Class) Traits() Traits { return c.traits }

// OwnTraits returns the traits that the class declares itself.
func (c *Class) OwnTraits() Traits { return c.ownTraits }

// Traits returns the traits that any of the classes has, except for Subclasses.
func (s *Schema) Traits() Traits { return s.traits }
