package courier

import (
	"bytes"

	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/persist"
	"github.com/otpd/otpd/internal/stored/messagerow"
)

// hasChangedHands reports whether the target of an account's hook has got another account since the hook was sent. The
// buyer's object must not act on the seller's deletion, or take the seller's name.
func hasChangedHands(target *binding.Instance, hook *messagerow.Row) bool {
	f := persist.AccountField(target.Object().Class())
	if f == nil {
		return false
	}

	owner, isSet := target.Value(f.Number)
	if !isSet {
		return !hook.Sender.IsZero()
	}
	return !bytes.Equal(owner, messagerow.ID(hook.Sender))
}
