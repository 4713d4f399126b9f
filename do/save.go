package do

import (
	"strconv"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
)

// Release 0.5.0 refuses a schema in which a field has save= and is not latest. Its clients and AI programs must still
// read such a schema, so the text gives that save= a guarded name, which they skip and its daemons refuse:
//
//	int32 Ore required db /*4 save_without_latest="10s" */;

func (f *FieldDecl) savesWithoutLatest() bool { return f.Save != 0 && !f.Keywords.Has(fields.Latest) }

// guardedSave returns that comment after a space, or "" if the field needs none.
func (f *FieldDecl) guardedSave() string {
	if !f.savesWithoutLatest() {
		return ""
	}

	word := lex.SaveWithoutLatest + "=" + strconv.Quote(f.Save.String())
	return " " + lex.GuardedOpen + word + " " + laterClose
}

// wrongSave reports whether save= has a bad time, or is on a field whose value is not both in memory and in a row.
func wrongSave(f *FieldDecl) bool {
	stored := f.Keywords.Has(fields.DB) && f.Keywords.Any(inMemory)
	return f.Save != 0 && (!stored || checkPeriod("save", f.Save) != nil)
}

// delaysWhatRowsDecide reports whether save= is on a field that only works by its value in the database.
func delaysWhatRowsDecide(f *FieldDecl) bool {
	return f.savesWithoutLatest() && f.Keywords.Any(fields.Unique|fields.Awake)
}
