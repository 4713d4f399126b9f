package do

import (
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
)

// setLedger finds the fields whose changes are kept in the ledger. A retired one is among them, since a release that is
// rolled back changes it again.
func (c *Class) setLedger() {
	for _, f := range c.fields {
		if f.Kind == FieldState && f.words.Has(fields.Ledger) {
			c.ledger = append(c.ledger, f)
		}
	}
}

func ledgerWithoutDB(f *decl.Field) bool {
	return f.Words.Has(fields.Ledger) && !f.Keywords.Has(fields.DB)
}

func ledgerOfLatest(f *decl.Field) bool {
	return f.Words.Has(fields.Ledger) && f.Keywords.Has(fields.Latest)
}
