package do

import (
	"fmt"
	"iter"
	"reflect"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/shadow"
	"github.com/otpd/otpd/internal/class/tracking"
)

// Input is a member with what the owner of an object presses: one T, a struct, for each step of the game. The object's AI uses each
// input once, in order, and no faster than the rate in the tag. The field with the keyword predicted is what inputs change. The
// owner's client computes it ahead of the server (client.Predict). See
// https://github.com/otpd/otpd/blob/main/docs/games/prediction.md.
//
//	Stick do.Input[Stick] `do:"rate=30"`
//	Body  Body            `do:"required,broadcast,position,predicted"`
//
// A class has at most one of each. The predicted field is a struct with a member Input uint32, in which the library keeps the number of
// the last input that was used. The AI gets inputs by a handler, func([ctx,] in T) [error], or else by [Input.Take].
//
// With idle in its tag, the AI also makes the steps for which no input comes, with the zero T, until one of them changes nothing.
//
// On the wire it is a latest value with the members below. Games do not set them.
type Input[T any] struct {
	handle `do:"-"`

	First  uint32 // the number of Inputs[0]; numbers wrap around
	Inputs []T    `do:"max=128"` // those that the client has not seen used, oldest first
}

// maxInputRate is the highest rate of an Input, so that the inputs of a second fit into one value.
const maxInputRate = 128

// Take returns the inputs that are due, oldest first, and marks each as used. It is for a game loop in an AI whose behaviour has no
// handler for the field. If the changes of the object are undone, Take returns the same inputs again. Only the object's AI gets any.
//
//	for in := range a.Stick.Take() {
//		a.Body = Step(a.Body, in)
//	}
func (i *Input[T]) Take() iter.Seq[T] {
	return func(yield func(T) bool) {
		for i.in != nil {
			link, ok := i.in.Link.(inputLink)
			if !ok {
				return
			}
			arg, ok := link.TakeInput(i.in.Self)
			if !ok {
				return
			}
			var t T
			_, _ = i.member().Input.Decode(unsafe.Pointer(&t), arg) // the whole value was decoded when it came
			if !yield(t) {
				return
			}
		}
	}
}

// Object returns the object of which i is a member, or nil if that was not made by New.
func (i *Input[T]) Object() *Object {
	if i.in == nil {
		return nil
	}
	return i.in.Self
}

// Origin names the input that has made an object, such as an arrow. A client that already draws its own arrow knows the
// server's by a field of this type.
//
//	Origin do.Origin `do:"required,broadcast"`
type Origin struct {
	By    ID     // the object with the Input
	Input uint32 // the number of the input
}

// Origin names the input that was used last: in its handler, or in the loop over [Input.Take], the present one.
func (i *Input[T]) Origin() Origin {
	if i.in == nil {
		return Origin{}
	}
	return Origin{By: i.in.ID, Input: i.in.UsedInput()}
}

// inputLink is a link that paces inputs.
type inputLink interface {
	// TakeInput marks the next input of an object as used and returns it, if it is due.
	TakeInput(o *Object) (arg []byte, ok bool)
}

func (*Input[T]) inputType() reflect.Type { return reflect.TypeFor[T]() }

// inputTypeOf returns the T of an Input[T], and nil for other types.
func inputTypeOf(rt reflect.Type) reflect.Type {
	if i, ok := reflect.New(rt).Interface().(interface{ inputType() reflect.Type }); ok && rt.PkgPath() == objectType.PkgPath() {
		return i.inputType()
	}
	return nil
}

// The keywords that go with input and predicted. A Go tag need not have them.
const (
	inputWords     = fields.Input | fields.RAM | fields.OwnSend | fields.AIRecv | fields.Latest
	predictedWords = fields.Predicted | fields.OwnRecv | fields.Latest
)

// addInputWords completes the keywords in the tag of a member of type rt.
func addInputWords(tag fields.Tag, rt reflect.Type) (fields.Keyword, error) {
	k := tag.Keywords
	if k.Any(secretWords) {
		k |= fields.Broadcast
	}

	switch {
	case inputTypeOf(rt) != nil:
		return k | inputWords, nil
	case tag.Idle:
		return k, fmt.Errorf("%w: idle is for a member of the type do.Input", ErrSchema)
	case k.Has(fields.Input):
		return k, fmt.Errorf("%w: input is for a member of the type do.Input", ErrSchema)
	case k.Has(fields.Predicted):
		return k | predictedWords, nil
	case k.Has(fields.Awake | fields.DB): // state servers look for the rows in which it is true
		return k | fields.Index, nil
	}
	return k, nil
}

// isInputs reports whether t is the type of an Input of a struct.
func isInputs(t *fields.Type) bool {
	m := t.Members()
	if len(m) != 2 || m[0].Name != "First" || m[0].Type.String() != "uint32" || m[1].Name != "Inputs" || m[1].Type.Kind() != fields.KindSlice {
		return false
	}
	least, most := m[1].Type.Lengths()
	return least == 0 && most == maxInputRate && m[1].Type.Elem().Kind() == fields.KindStruct
}

// isPredictable reports whether t has tracking.UsedMember.
func isPredictable(t *fields.Type) bool {
	for _, m := range t.Members() {
		if m.Name == tracking.UsedMember {
			return m.Type.String() == "uint32"
		}
	}
	return false
}

// Inputs returns the fields of the class with the keywords input and predicted. It has both, or neither.
func (c *Class) Inputs() (input, predicted *Field) { return c.input, c.predicted }

// setInputs finds these fields.
func (c *Class) setInputs() error {
	var last *Field
	for _, f := range c.stored {
		k := f.Keywords & (fields.Input | fields.Predicted)
		to := &c.input
		switch k {
		case 0:
			continue
		case fields.Predicted:
			to = &c.predicted
		}
		if *to != nil {
			return &fieldError{c.ownAt(f.Name), f.Name, fmt.Errorf("%w: %s has another %s field, %s: put both into one struct", ErrSchema, c.name, k, (*to).Name)}
		}
		*to, last = f, f
	}
	if (c.input == nil) != (c.predicted == nil) {
		return &fieldError{c.ownAt(last.Name), last.Name, fmt.Errorf("%w: a class with a do.Input needs a field with the keyword predicted, which the inputs change, and the other way round", ErrSchema)}
	}
	return nil
}

// compileInput completes a member with the keyword input.
func compileInput(m *member) (err error) {
	if !m.Keywords.Has(fields.Input) {
		return nil
	}

	m.InputType = inputTypeOf(m.GoType)
	m.Input, err = fields.CodecOf(m.InputType, m.Type.Members()[1].Type.Elem().Bare())
	if window, ok := reflect.New(m.GoType).Interface().(inputWindow); ok && shadow.Of(m.InputType).Flat {
		m.Fill, m.Shadow = window.filler(), window.flatShadow()
	}
	return err
}
