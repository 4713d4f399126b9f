package aicore

import (
	"errors"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// An object can go while a handler's write of it is on its way, as when a player pays and logs out. The State then
// refuses that write, but the Go object still has its values. OnDisable and OnDelete cannot run again, and nobody
// compares what they write, so they would store half of the refused transaction. They therefore wait for the answers
// (see awaitDoomed), and begin with the values that count.

// lastSets has the writes of an object's stored fields that had no answer when the object went.
type lastSets struct {
	o    *Object
	sets []unansweredSets // in order
}

// openSets is what one of them does to these fields.
type unansweredSets struct {
	write  *Write
	values map[*do.Field][]byte // nil: unset
}

// lastSets returns those of an object that has just gone, or nil if its last handler can write no such values.
func (o *Object) lastSets() *lastSets {
	if !o.RanAtEnd || len(o.Pending) == 0 {
		return nil
	}

	open := &lastSets{o: o}
	for _, w := range slices.Compact(slices.Clone(o.Unanswered)) {
		if values := o.storedSetsOf(w); len(values) > 0 && !w.Settled {
			open.sets = append(open.sets, unansweredSets{w, values})
		}
	}
	return open
}

// mayBeRefused reports whether the last handler has to wait for a write. It need not for the one that has deleted the
// object, nor for mere sets, which go to its row. open may be nil.
func (open *lastSets) mayBeRefused(w *Write) bool {
	if open == nil || !slices.ContainsFunc(open.sets, func(s unansweredSets) bool { return s.write == w }) {
		return false
	}

	more := w.Call != nil
	for i := range w.Ops {
		p := &w.Ops[i]
		if p.Kind == OpDelete && p.Object == open.o {
			return false
		}
		more = more || p.Object != open.o || (p.Kind != OpSet && p.Kind != OpUnset)
	}
	return more
}

// storedSetsOf returns the values that a write gives to the object's db fields, except for latest ones.
func (o *Object) storedSetsOf(w *Write) map[*do.Field][]byte {
	values := make(map[*do.Field][]byte)
	note := func(f *do.Field, value []byte) {
		if f.Keywords.Has(fields.DB) && !f.Keywords.Has(fields.Latest) {
			values[f] = slices.Clone(value)
		}
	}

	for i := range w.Ops {
		switch p := &w.Ops[i]; {
		case p.Object != o:
		case p.Kind == OpSet:
			o.EachValue(p.Fields, note)
		case p.Kind == OpUnset:
			for _, x := range p.Old {
				note(x.Field, x.Field.Default)
			}
		}
	}
	return values
}

// hadNoEffect reports whether a write has been answered, and was not applied. A commit can also fail afterwards.
func (w *Write) hadNoEffect() bool {
	switch {
	case w.err == nil:
		return false
	case w.notApplied(w.err) || went(w.err):
		return true
	}

	// CodeTimeout counts as unknown here: a State also gives it when its database has not answered.
	unknown := wire.HasCode(w.err, wire.Code.OutcomeUnknown) || errors.Is(w.err, wire.CodeTimeout)
	return w.Commit == nil && !unknown
}

// dropRefusedValues gives each field that a refused write has set the value of the last other write, or else the
// confirmed one. open may be nil.
func (open *lastSets) dropRefusedValues() {
	if open == nil {
		return
	}

	o := open.o
	for _, f := range o.Class.Fields() {
		pending := o.Pending.Field(f.Number)
		if pending == nil {
			continue
		}

		truth, wrong := pending.Confirmed, false
		for _, s := range open.sets {
			value, has := s.values[f]
			switch {
			case has && open.mayBeRefused(s.write) && s.write.hadNoEffect():
				wrong = true
			case has:
				truth, wrong = value, false
			}
		}

		if wrong {
			o.restoreAfterEnd(f, truth)
		}
	}
}

// restoreAfterEnd sets a field of an object that is gone, or unsets it if value is nil. It runs no On method.
func (o *Object) restoreAfterEnd(f *do.Field, value []byte) {
	o.Values[f.Slot] = value
	if value == nil {
		o.Instance.Forget(f.Number)
		return
	}

	if _, _, err := o.Instance.Apply(f.Number, value); err != nil {
		o.s.Report(err)
	}
}
