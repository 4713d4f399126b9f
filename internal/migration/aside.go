package migration

import "github.com/otpd/otpd/do"

// Aside is an old value that a migration could not carry over completely.
type Aside struct {
	Class string
	ID    do.ID
	// Column has the old type. Its Name is the present one of the field.
	Column
	Value []byte
	Why   string
	// Orphan says that no field has continued the old one. Later renames of a field with that name are not about this value.
	Orphan bool

	// What the migration has left in the field, so that a later change can be told from it. LeftValue is nil if it left nothing.
	Left      Column
	LeftValue []byte
}
