package clientagent

import (
	"errors"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// allowed does the checks of rule 88 that come before the fields: the state of the session, and that the agent knows
// the class.
func (pm *permissions) allowed(t *session, to *target) verdict {
	if t.state < wire.StateEstablished && !to.anonymous {
		if t.lowered > pm.now {
			return excuse(wire.CodeDenied, "the session's state was lowered")
		}
		return fault(wire.ReasonDenied, "%s before login", to.id)
	}
	if to.class == nil {
		return excuse(wire.CodeNoClass, "the agent does not know the class yet")
	}
	return verdict{}
}

// checkSet checks the fields of a set in order (rule 88).
func (pm *permissions) checkSet(t *session, to *target, set fields.Map) verdict {
	it := set.Iter()
	for it.Next() {
		if v := pm.checkField(t, to, it.Number(), it.Value(), false); !v.ok() {
			return v
		}
	}
	if err := it.Err(); err != nil {
		return fault(wire.ReasonTruncated, "%v", err)
	}
	return verdict{}
}

// checkField checks one field and its value. call says whether the field is used by a call.
func (pm *permissions) checkField(t *session, to *target, n fields.Number, value []byte, call bool) verdict {
	f := to.class.Field(n)
	switch {
	case f != nil && (f.Settable() || !f.Retired()):
	case f != nil:
		return excuse(wire.CodeNoField, fmt.Sprintf("field %s was removed", f))
	case removed(to.class, n):
		return excuse(wire.CodeNoField, fmt.Sprintf("field %s of %s was removed", n, to.class))
	default:
		return fault(wire.ReasonForbiddenField, "%s has no field %s", to.class, n)
	}
	if call != (f.Kind == do.FieldCall) {
		return fault(wire.ReasonForbiddenField, "%s is a %s", f, f.Kind)
	}
	if !pm.maySet(t, to, f) {
		if t.excused(to.id) {
			return excuse(wire.CodeDenied, "it may no longer be set")
		}
		return fault(wire.ReasonForbiddenField, "%s may not be set", f)
	}
	if err := f.Check(value); err != nil {
		return fault(valueReason(err), "%s: %v", f, err)
	}
	if f.Keywords.Has(fields.Input) {
		return verdict{} // the AI paces inputs; after a stall many values arrive at once, and the newest must not be refused
	}
	if f.Rate > 0 && !pm.takeRate(t, to, f) {
		return excuse(wire.CodeRate, fmt.Sprintf("%s: more than %g a second", f, f.Rate))
	}
	return verdict{}
}

// removed reports whether the class once had a field with that number. Then the client has an older version of the
// game.
func removed(class *do.Class, n fields.Number) bool {
	l, i := n.Level(), n.Index()
	return l < len(class.Ancestors()) && i < len(class.Ancestors()[l].Own()) && class.Ancestors()[l].Own()[i].Gone
}

// maySet reports whether the client may set f because of its keywords or a grant (rules 88, 90). Only AIs may call the
// owner of an object.
func (pm *permissions) maySet(t *session, to *target, f *do.Field) bool {
	if f.OwnerAnswers() {
		return false
	}
	return f.Keywords.SettableBy(to.k.relation()) || slices.Contains(t.grants[to.id], f.Number)
}

// takeRate counts a set or call against the rate= of the field. The client may use a second's worth at once.
func (pm *permissions) takeRate(t *session, to *target, f *do.Field) bool {
	burst := max(f.Rate, 1)
	if to.k == nil {
		key := rateKey{to.id, f.Number}
		b := t.rates[key]
		if b == nil {
			if t.rates == nil {
				t.rates = map[rateKey]*bucket{}
			}
			b = &bucket{tokens: burst, at: pm.now}
			t.rates[key] = b
		}
		return b.take(1, f.Rate, burst, pm.now)
	}
	in := to.k.field(f.Number)
	if !in.rated {
		in.rated, in.rate = true, bucket{tokens: burst, at: pm.now}
		if left, ok := t.spent[rateKey{to.id, f.Number}]; ok {
			in.rate = left.bucket
		}
	}
	return in.rate.take(1, f.Rate, burst, pm.now)
}

// spent is the rest of a field's rate for an object that left the view. The client could otherwise get a new one by
// opening its interest again.
type spent struct {
	bucket
	full int64 // when the bucket is full again
}

// keepRates saves the rates of an object that the client is about to forget.
func (k *knownObject) keepRates() {
	for i := range k.in {
		in := &k.in[i]
		f := k.o.class.Field(in.number)
		if !in.rated || f == nil {
			continue
		}
		full := in.rate.at + int64((max(f.Rate, 1)-in.rate.tokens)/f.Rate*1e9)
		if full <= k.t.env.now {
			continue
		}
		if k.t.spent == nil {
			k.t.spent = map[rateKey]spent{}
		}
		k.t.spent[rateKey{k.o.id, in.number}] = spent{in.rate, full}
	}
}

// valueReason returns the eject reason for a value that its type refuses.
func valueReason(err error) wire.Reason {
	switch {
	case wire.ValueCode(err) == wire.CodeConstraint:
		return wire.ReasonConstraint
	case errors.Is(err, fields.ErrTrailing):
		return wire.ReasonOversized
	}
	return wire.ReasonTruncated
}

// checkLatest checks a latest value (rule 88).
func (pm *permissions) checkLatest(t *session, to *target, f *wire.ClientSetLatest) verdict {
	if v := pm.allowed(t, to); !v.ok() {
		return v
	}
	if c := to.class.Field(f.Field); c != nil && !c.Keywords.Has(fields.Latest) {
		return fault(wire.ReasonForbiddenField, "%s is not a latest field", c)
	}
	return pm.checkField(t, to, f.Field, f.Value, false)
}

// rateKey is a field of an UberDOG, or of an object that the client does not know any more.
type rateKey struct {
	id     do.ID
	number fields.Number
}
