package decl

import (
	"github.com/otpd/otpd/fields"
)

// These two fields are in the row of a persistent object besides those of its class. do.Class.Field and
// persist.RowFields know them; no Go type, client or entry does.
const (
	// PlaceField is the column otpd_place: the object's location, as do.Location.String writes it.
	PlaceField = fields.MaxNumber - 1
	// ParentField is the column otpd_parent: true once a persistent object has been below this one. Only then are its
	// children looked for.
	ParentField = fields.MaxNumber
)

// PlaceMark is the name of a class that otpd adds to a schema with persistent or paged classes. Its rows are never
// objects. They say which zones have been generated, and below which deleted objects there are still rows to remove.
const PlaceMark = "PlaceMark"

// GuardNotice begins the structured comment that lists the guarded keywords of a schema. A program that does not know
// one of the keywords fails at this comment and quotes it, so it is worded as an error.
const GuardNotice = "needs an otpd that knows the keywords:"

// GuardedOpen begins the comment around one of the keywords in fields.Guarded. A reader that does not know the keyword
// skips the comment.
const GuardedOpen = "/*4 "

// GuardLine returns the line with which the text of a schema names its guarded keywords, or "" if there are none.
func GuardLine(guarded fields.Words) string {
	if guarded == 0 {
		return ""
	}
	return "//! " + GuardNotice + " " + guarded.String() + ";\n"
}
