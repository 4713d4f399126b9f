package sqldb

import (
	"context"
	"fmt"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// checkRevived refuses a schema that puts a different field where the record has a removed one. The record keeps only the place of such a
// field, so the history has to say what it was. A place of which it knows nothing is free.
func (b *Backend) checkRevived(ctx context.Context, tx transaction, record database.SchemaRecord, s *do.Schema) error {
	before, err := do.ParseSchema(record.Text)
	if err != nil {
		return nil // then no field is known to be removed
	}
	var history []sqlRow
	for _, class := range s.Classes() {
		for i, f := range class.Own() {
			if was := declAt(before, class, i); f.Gone || was == nil || !was.Gone {
				continue
			}
			if history == nil {
				if history, err = b.history(ctx, tx); err != nil {
					return err
				}
			}
			if was := lastDeclared(history, class, i); was != nil && (was.Name != f.Name || was.Kind != f.Kind || !sameShape(was.Type, f.Type)) {
				return fmt.Errorf("%w: class %s: field %d (%s) has the place of a different field, %s, which is gone: keep the do.Gone, and append the new field",
					database.ErrSchema, class, i, f.Name, was.Name)
			}
		}
	}
	return nil
}

// history returns the texts of the earlier schemas, the newest first.
func (b *Backend) history(ctx context.Context, tx transaction) ([]sqlRow, error) {
	have, err := b.readCatalog(ctx, tx)
	if err != nil || have.columns[historyName] == nil {
		return nil, err
	}
	return tx.query(ctx, statement{sql: "SELECT text FROM " + historyName + " ORDER BY version DESC"})
}

// declAt returns what the class of that name in s declares at an index, or nil.
func declAt(s *do.Schema, class *do.Class, i int) *do.FieldDecl {
	if c := s.Class(class.Name()); c != nil && i < len(c.Own()) {
		return &c.Own()[i]
	}
	return nil
}

// lastDeclared returns the last field that a class has had at an index, or nil.
func lastDeclared(history []sqlRow, class *do.Class, i int) *do.FieldDecl {
	for _, row := range history {
		text, _ := row[0].(string)
		if s, err := do.ParseSchema([]byte(text)); err == nil {
			if f := declAt(s, class, i); f != nil && !f.Gone {
				return f
			}
		}
	}
	return nil
}

// sameShape reports whether two types differ at most in limits. Both may be nil.
func sameShape(a, b *fields.Type) bool {
	return a == b || a != nil && b != nil && a.Bare().Equal(b.Bare())
}
