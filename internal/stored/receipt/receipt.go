package receipt

import (
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/otpd/otpd/do"
)

// Life is how long an addition can be repeated. Receipts are kept for so much longer than other outcome records.
const Life = 30 * 24 * time.Hour

// prefix begins all receipts. In an id of do.NewID it would stand for a time five centuries from now.
const prefix = "\xff\xff\xff\xff"

// ID returns the id of the transaction that gives an addition to an object. An aborted transaction can never commit,
// so aborted counts the earlier ones whose outcome records say that. Databases have these ids: they must not change.
func ID(addition string, object do.ID, aborted int) do.ID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %d %s", object[:], aborted, addition))
	copy(sum[:], prefix)
	return do.ID(sum[:])
}

// Is reports whether the id of a transaction is a result of ID.
func Is(tx do.ID) bool { return string(tx[:len(prefix)]) == prefix }
