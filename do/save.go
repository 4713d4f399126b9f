package do

import (
	"strconv"

	"github.com/otpd/otpd/do/internal/lex"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// The text of a schema gives the save= of a field that is not latest a guarded name. Stored schemas and their
// fingerprints have it in that form:
//
//	int32 Ore required db /*4 save_without_latest="10s" */;

// guardedSave returns that comment after a space, or "" if the field needs none.
func guardedSave(f *decl.Field) string {
	if !f.SavesWithoutLatest() {
		return ""
	}

	word := lex.SaveWithoutLatest + "=" + strconv.Quote(f.Save.String())
	return " " + decl.GuardedOpen + word + " " + laterClose
}

// wrongSave reports whether save= has a bad time, or is on a field whose value is not both in memory and in a row.
func wrongSave(f *decl.Field) bool {
	stored := f.Keywords.Has(fields.DB) && f.Keywords.Any(inMemory)
	return f.Save != 0 && (!stored || checkPeriod("save", f.Save) != nil)
}
