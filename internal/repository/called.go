package repository

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Answerable checks that a call can be given to its handler. A deadline of 0 means none.
func (s *State) Answerable(o *Object, n fields.Number, args []byte, deadline int64) (wire.Code, string) {
	if o == nil {
		return wire.CodeNoObject, ""
	}
	f := o.Class.Field(n)
	switch {
	case f == nil || f.Kind != do.FieldCall:
		return wire.CodeNoField, n.String()
	case o.Answering(n) == nil && (o.Behaviour == nil || !o.Behaviour.Handles(n)):
		code := wire.CodeNoAI
		if f.OwnerAnswers() {
			code = wire.CodeNoOwner
		}
		return code, "no handler for " + f.Name
	case deadline != 0 && deadline <= s.now:
		return wire.CodeTimeout, ""
	}
	if err := f.CheckForm(args); err != nil {
		return wire.CodeValue, err.Error()
	}
	return wire.CodeOK, ""
}

// Answering returns the owner view if that handles the call, since it comes first.
func (o *Object) Answering(n fields.Number) *ownerView {
	if o.OwnerView != nil && o.OwnerView.behaviour.Handles(n) {
		return o.OwnerView
	}
	return nil
}
