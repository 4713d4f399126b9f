package repository

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// A row that was read or inserted, and the result of Remote, look like objects, but nothing saves their fields. A handler that pays into
// such a copy takes the gold from its own object and gives it to nobody. Dev mode reports that, and Transact refuses it.

// handlerCopy is a copy that a handler holds, with the values that it had.
type handlerCopy struct {
	in     *do.Instance
	advice string
	values []fields.Pair // only in dev mode, until the handler writes the copy
}

// valuesOf returns the values of all state fields, with nil for those that are unset.
func valuesOf(in *do.Instance) (values []fields.Pair) {
	for _, f := range in.Object().Class().Fields() {
		if f.Kind == do.FieldState {
			value, _ := in.Value(f.Number)
			values = append(values, fields.Pair{Number: f.Number, Value: bytes.Clone(value)})
		}
	}
	return values
}

// changed returns the fields that no longer have the copy's values, with those values.
func (c handlerCopy) changed(s *State) (before []fields.Pair) {
	x := c.in.Object()
	if o := s.Objects[x.ID()]; o != nil && o.Instance != nil && o.Instance.Object() == x {
		return nil // it was created since
	}
	for _, p := range c.values {
		if now, _ := c.in.Value(p.Number); !bytes.Equal(now, p.Value) {
			before = append(before, p)
		}
	}
	return before
}

// name returns the name of a field, with the copy's class.
func (c handlerCopy) name(n fields.Number) string {
	class := c.in.Object().Class()
	return class.Name() + "." + class.Field(n).Name
}

// maxCopies is how many copies of one handler are compared: the newest.
const maxCopies = 128

// NoteCopy has a copy compared around the functions of the running handler's transactions, and in dev mode when the handler ends.
// advice says what it is, and what to do instead.
func (s *State) NoteCopy(in *do.Instance, advice string) {
	a := s.running()
	if a == nil {
		return
	}
	a.copies = slices.DeleteFunc(a.copies, func(c handlerCopy) bool { return c.in.Object() == in.Object() })
	c := handlerCopy{in: in, advice: advice}
	if s.Config.Dev {
		c.values = valuesOf(in)
	}
	a.copies = append(a.copies[max(0, len(a.copies)+1-maxCopies):], c)
}

// ForgetCopy is for a copy whose values the handler writes. It is not compared when the handler ends.
func (s *State) ForgetCopy(in *do.Instance) {
	if a := s.running(); a != nil {
		for i := range a.copies {
			if c := &a.copies[i]; c.in.Object() == in.Object() {
				c.values = nil
			}
		}
	}
}

// OnlyChanging runs the function of a transaction. If that changes one of the handler's copies that is not listed, it undoes the change
// and returns an error. The change of an unlisted object is not lost, so games may rely on it, and it only gets advice.
func (a *Activity) OnlyChanging(listed func(*do.Object) bool, fn func() error) error {
	var others []handlerCopy
	for _, c := range a.copies {
		if !listed(c.in.Object()) {
			others = append(others, handlerCopy{in: c.in, values: valuesOf(c.in)})
		}
	}
	err, forgotten := fn(), ""
	for _, c := range others {
		for _, before := range c.changed(a.s) {
			if forgotten = c.name(before.Number); before.Value == nil {
				c.in.UndoField(before.Number)
			} else {
				_, _, _ = c.in.Apply(before.Number, before.Value) // it has had that value
			}
		}
	}
	for o := range a.involved() {
		if !a.s.Config.Dev || err != nil || o.Instance == nil || listed(o.Instance.Object()) {
			continue
		}
		if f := o.changedField(); f != nil {
			a.s.Advise(fmt.Sprintf("the function of Transact has set %s of an object that was not passed to it: that change is saved first, "+
				"and stays if the transaction fails", f))
		}
	}
	if err == nil && forgotten != "" {
		return fmt.Errorf("repository: transact: %w: its function has set %s of a row that was not passed to Transact", ErrTransaction, forgotten)
	}
	return err
}

// reportChangedCopy reports the first changed copy of a handler. It is only advice if the handler has changed nothing else, since that may
// well use a copy as scratch space.
func (a *Activity) reportChangedCopy() {
	for _, c := range a.copies {
		changed := c.changed(a.s)
		if len(changed) == 0 {
			continue
		}
		if field := c.name(changed[0].Number); len(a.ops) == 0 && !a.wrote {
			a.s.Advise(fmt.Sprintf("a handler has set %s of a copy, which saves nothing: %s", field, c.advice))
		} else {
			a.s.Report(fmt.Errorf("repository: %s has set %s of a copy, so that change is lost while its others are saved: %s", a.name(), field, c.advice))
		}
		return
	}
}
