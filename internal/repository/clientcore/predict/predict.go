// Package predict is the core of client-side prediction: it paces, numbers and sends inputs, and computes the predicted
// field from the server's last value and the inputs that the server has not used yet.
package predict

import (
	"bytes"
	"fmt"
	"reflect"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
)

// State predicts the field V of one object from inputs T. It is owned by the loop of the object's repository.
//
// Values are kept encoded. That rounds them as the wire does, and gives each call of step a copy of its own.
type State[V, T any] struct {
	*Queue

	field  *do.Input[T]
	step   func(V, T) V
	values *fields.Codec
	inputs *fields.Codec

	value  []byte // after all inputs
	before []byte // before the last one, if that is unused; else the same
}

// New starts from the value that the object has.
func New[V, T any](field *do.Input[T], step func(V, T) V) (*State[V, T], error) {
	o := field.Object()
	if o == nil || o.ID().IsZero() {
		return nil, do.ErrDetached
	}
	s := &State[V, T]{field: field, step: step}
	if input, _ := o.Class().Inputs(); input == nil {
		return nil, fmt.Errorf("%w: the server's %s has no inputs", do.ErrNoField, o.Class())
	}
	goType := binding.InstanceOf(o).GoType()
	own, err := binding.Bind(reflect.New(goType).Interface())
	if err != nil {
		return nil, err
	}
	input, predicted := own.Object().Class().Inputs()
	f, _ := goType.FieldByName(predicted.Name)
	if rt := reflect.TypeFor[V](); f.Type != rt {
		return nil, fmt.Errorf("%w: %s is a %v, and the step is about a %v", do.ErrSchema, predicted, f.Type, rt)
	}

	s.Queue = NewQueue(Object{
		Input: input, Predicted: predicted, Served: func() []byte { return served(o, predicted) }, Write: s.write,
	})
	if s.values, err = fields.CodecOf(f.Type, predicted.Type.Bare()); err != nil {
		return nil, err
	}
	if s.inputs, err = fields.CodecOf(reflect.TypeFor[T](), s.InputType().Bare()); err != nil {
		return nil, err
	}
	s.before, s.value = s.truth, s.truth
	return s, nil
}

// served returns the server's newest value.
func served(o *do.Object, predicted *do.Field) []byte {
	if b, ok := binding.InstanceOf(o).Saved(predicted.Number); ok {
		if b, err := predicted.Reshape(o.Class().Field(predicted.Number), b, nil); err == nil {
			return b
		}
	}
	return predicted.Initial()
}

// Value returns the predicted value.
func (s *State[V, T]) Value() V { return decode[V](s.values, s.value) }

// Before returns the predicted value without the last input, unless the server has confirmed that.
func (s *State[V, T]) Before() V { return decode[V](s.values, s.before) }

// Step applies an input to another value than the predicted one.
func (s *State[V, T]) Step(v V, in T) V {
	return decode[V](s.values, s.apply(s.values.Append(nil, unsafe.Pointer(&v)), s.inputs.Append(nil, unsafe.Pointer(&in))))
}

// Add sends an input and applies it.
func (s *State[V, T]) Add(in T) error { return s.AddToPacket(in, 1) }

// AddToPacket applies an input. It sends the inputs once size of them have not been sent.
func (s *State[V, T]) AddToPacket(in T, size int) error {
	b := s.inputs.Append(nil, unsafe.Pointer(&in))
	if err := s.Push(b, size); err != nil {
		return err
	}
	s.before, s.value = s.value, s.apply(s.value, b)
	return nil
}

// write saves the Go object with these inputs.
func (s *State[V, T]) write(first uint32, inputs [][]byte) error {
	f, o := s.field, s.field.Object()
	f.First, f.Inputs = first, make([]T, len(inputs))
	for i, b := range inputs {
		f.Inputs[i] = decode[T](s.inputs, b)
	}
	in := binding.InstanceOf(o)
	in.Touch(s.Input.Number)
	err := o.Save()
	if err != nil {
		in.UndoField(s.Input.Number)
	}
	return err
}

// apply makes one step. A result that the field cannot hold is dropped, as in the AI.
func (s *State[V, T]) apply(value, input []byte) []byte {
	v := s.step(decode[V](s.values, value), decode[T](s.inputs, input))
	if next := s.values.Append(nil, unsafe.Pointer(&v)); s.Predicted.Check(next) == nil {
		return next
	}
	return value
}

// Reconcile takes in the server's newest value. If the prediction turns out wrong, it returns what was predicted so far.
func (s *State[V, T]) Reconcile() (before V, corrected bool) {
	if !s.Confirm() {
		return before, false
	}
	old := s.value
	s.before, s.value = s.truth, s.truth
	for _, b := range s.unused {
		s.before, s.value = s.value, s.apply(s.value, b)
	}
	if s.same(old, s.value) {
		return before, false
	}
	return decode[V](s.values, old), true
}

func isUsed(m fields.Member) bool { return m.Name == "Input" }

// same compares two values, except for what only the server sets: the number of the last input, and timestamps.
func (s *State[V, T]) same(a, b []byte) bool {
	as, bs := members(a), members(b)
	for i, m := range s.Predicted.Type.Members() {
		if !isUsed(m) && m.Type.Kind() != fields.KindTime && !bytes.Equal(as[i], bs[i]) {
			return false
		}
	}
	return true
}

// members splits a struct that was checked.
func members(value []byte) [][]byte {
	n, rest, _ := fields.ReadArrayHeader(value)
	all := make([][]byte, n)
	for i := range all {
		length, _ := fields.Skip(rest)
		all[i], rest = rest[:length], rest[length:]
	}
	return all
}

// decode decodes a value that was checked.
func decode[X any](c *fields.Codec, b []byte) (x X) {
	_, _ = c.Decode(unsafe.Pointer(&x), b)
	return x
}
