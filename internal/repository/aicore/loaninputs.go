package aicore

import (
	"bytes"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/rules/bypass"
	"github.com/otpd/otpd/wire"
)

// directInputs says whether the input field of a borrowed object is ahead of the State's.
type directInputs struct {
	ahead  bool   // its value has come straight from an agent
	stored []byte // with ahead: the State's value; nil: unset
}

// receiveInput takes inputs that have come straight from an agent. Those for a loan that has ended are dropped: the
// agent sends them to the State when it hears of that.
func (ls *loans) receiveInput(o *Object, in *wire.Input) {
	l := o.loan
	f, value := fieldset.Lone(o.Class, in.Fields)
	if l == nil || l.stage == loanNone || l.number != in.Loan || f == nil || !f.Keywords.Has(fields.Input) {
		return
	}

	if !l.inputs.ahead {
		if bypass.Older(value, o.Values[f.Slot]) { // a later value has come through the State
			return
		}
		l.inputs = directInputs{ahead: true, stored: bytes.Clone(o.Values[f.Slot])}
	}
	o.UpdateField(f.Number, value, Caller{Channel: do.Session(in.Session)})
}

// receiveStoredInput takes a value of the input field from the State, unless a later one has overtaken it.
func (ls *loans) receiveStoredInput(o *Object, f *do.Field, value []byte, from Caller) {
	if l := o.loan; l != nil && l.inputs.ahead {
		if bypass.Older(value, o.Values[f.Slot]) {
			l.inputs.stored = append(l.inputs.stored[:0], value...)
			return
		}
		l.inputs = directInputs{}
	}
	o.UpdateField(f.Number, value, from)
}

// takeDirectInputs returns the inputs that the State lacks, and gives the field the State's value again. The State
// sends them back, or to the next AI, unless their sender has lost the object.
func (ls *loans) takeDirectInputs(o *Object) fields.Map {
	f, _ := o.Class.Inputs()
	if !o.loan.inputs.ahead || f == nil || o.Values[f.Slot] == nil {
		return fields.EmptyMap()
	}

	inputs := fields.MapOf(fields.Pair{Number: f.Number, Value: o.Values[f.Slot]})
	o.Store(f, o.loan.inputs.stored)
	return inputs
}

func (ls *loans) receiveInputs(b *wire.Inputs) {
	for i := range b.Inputs {
		if o := ls.Objects[b.Inputs[i].DO]; o != nil {
			ls.receiveInput(o, &b.Inputs[i])
			ls.Scheduler.Drain()
		}
	}
}
