package do

import "github.com/otpd/otpd/fields"

// HasLedger, for otpd's own packages, reports whether any class has a field in the ledger.
func (s *Schema) HasLedger() bool { return s != nil && s.hasLedger }

// Ledger, for otpd's own packages, returns the fields whose changes are kept in the ledger, ascending by number.
func (c *Class) Ledger() []*Field { return c.ledger }

// setLedger finds these fields. A retired one is among them, since a release that is rolled back changes it again.
func (c *Class) setLedger() {
	for _, f := range c.fields {
		if f.Kind == FieldState && f.Words.Has(fields.Ledger) {
			c.ledger = append(c.ledger, f)
		}
	}
}

func ledgerWithoutDB(f *FieldDecl) bool {
	return f.Words.Has(fields.Ledger) && !f.Keywords.Has(fields.DB)
}

func ledgerOfLatest(f *FieldDecl) bool {
	return f.Words.Has(fields.Ledger) && f.Keywords.Has(fields.Latest)
}
