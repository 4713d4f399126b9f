package database

import (
	"fmt"

	"github.com/otpd/otpd/do"
)

// CheckParts checks a transaction or group. Backends call it before anything else.
func CheckParts(op *Op) error {
	what, n := "a group", len(op.Parts)
	if op.Kind == OpTransact {
		what = "a transaction"
		if op.ID.IsZero() {
			return fmt.Errorf("%w: a transaction without id", ErrValue)
		}
	}
	if n == 0 {
		return fmt.Errorf("%w: %s of no objects", ErrValue, what)
	}
	named := make(map[do.ID]bool, len(op.Parts))
	for i := range op.Parts {
		p := &op.Parts[i]
		if p.Kind != OpCreate && p.Kind != OpSet && p.Kind != OpDelete {
			return fmt.Errorf("%w: a %s in %s", ErrValue, p.Kind, what)
		}
		if named[p.ID] {
			return fmt.Errorf("%w: %s twice in %s", ErrValue, p.ID, what)
		}
		named[p.ID] = true
	}
	return nil
}
