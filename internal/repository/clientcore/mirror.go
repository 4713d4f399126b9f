package clientcore

import (
	"fmt"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/repository"
	"github.com/otpd/otpd/wire"
)

// Mirror takes the place of Go objects and their handlers, in a client whose game is written in another language. Its
// methods are called in the middle of a change, so they only take notes, and keep no bytes.
type Mirror interface {
	// Touch says that a record's values, location, visibility or ownership may be changing.
	Touch(o *Object)
	// Hear is called where a handler of the game would be queued. f and value are as in Heard.
	Hear(o *Object, t repository.Turn, f *do.Field, value []byte)
	// Answer takes a call to an object's owner, which it answers once, now or later.
	Answer(o *Object, call *Incoming, arg []byte)
}

func (o *Object) touchMirror() {
	if m := o.c.Config.Mirror; m != nil {
		m.Touch(o)
	}
}

// SendEncoded is Save, Move and SendEvent for a client's record without a Go object. The fields are its class's, and
// are either values or one event. After an error nothing has changed.
func (o *Object) SendEncoded(set fields.Map, to do.Location) error {
	ops, err := o.applyEncoded(set, to)
	o.addOps(ops)
	return err
}

// SendAnswered is SendEncoded for a caller outside of handlers that wants the agent's answer. Latest values therefore
// go on the stream, too. done is called once, with nil or the reason for a refusal.
func (o *Object) SendAnswered(set fields.Map, to do.Location, done func(error)) {
	ops, err := o.applyEncoded(set, to)
	if err != nil {
		done(err)
		return
	}

	for i := range ops {
		ops[i].needsAnswer = true
	}
	whenSettled(o.c.emit(ops), done)
}

// applyEncoded checks a set and a move, applies them to the record, and returns their ops.
func (o *Object) applyEncoded(set fields.Map, to do.Location) ([]op, error) {
	if err := fits(len(set)); err != nil {
		return nil, err
	}
	if to != o.At && !o.Owned {
		return nil, fmt.Errorf("move %s: %w: it is not owned", o, repository.ErrDenied)
	}

	kind := opSet
	for f, value := range fieldset.Entries(o.Class, set) {
		if !o.MaySet(f) {
			return nil, fmt.Errorf("%s of %s: %w", f, o.ID, repository.ErrDenied)
		}
		if err := f.Check(value); err != nil {
			return nil, fmt.Errorf("%s of %s: %w", f, o.ID, &wire.Error{Code: wire.CodeValue, Text: err.Error()})
		}
		if !f.HasValue() {
			kind = opEvent
		}
	}

	var ops []op
	if set.Len() > 0 {
		p := o.setOf(set)
		p.kind = kind
		ops = append(ops, p)
	}
	if to != o.At {
		ops = append(ops, o.moveTo(to))
	}
	o.touchMirror()
	return ops, nil
}
