package migration

import "github.com/otpd/otpd/fields"

// Convert returns a value of the type from as one of the type to, by name and meaning, or nil if nothing of it fits. loss says what
// the result lacks, and is empty if it lacks nothing.
func Convert(value []byte, from, to *fields.Type) (out []byte, loss string) {
	if from.Bare().Check(value) != nil {
		return nil, lossUnreadable
	}
	return newConverter(Column{Type: from}, Column{Type: to}, false).convert(value)
}
