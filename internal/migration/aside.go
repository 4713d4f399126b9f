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
	// Orphan says that another field has taken the name. The value waits until a migration makes a new field with it.
	Orphan bool

	// What the migration has left in the field, so that a later change can be told from it. LeftValue is nil if it left nothing.
	Left      Column
	LeftValue []byte
}
