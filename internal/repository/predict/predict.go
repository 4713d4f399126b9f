// Package predict is the part of client-side prediction that needs no clock: it numbers and sends inputs, and computes the predicted
// field from the server's last value and the inputs that the server has not used yet.
package predict

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"unsafe"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// ErrAhead is wrapped by the error for an input while those of a whole second are not used yet.
var ErrAhead = errors.New("too many inputs are not confirmed")

// State predicts the field V of one object from inputs T. It is owned by the loop of the object's repository.
//
// Values are kept encoded. That rounds them as the wire does, and gives each call of step a copy of its own.
type State[V, T any] struct {
	field     *do.Input[T]
	step      func(V, T) V
	input     *do.Field // as the Go type declares it, like predicted; the server's may have more members
	predicted *do.Field
	values    *fields.Codec
	inputs    *fields.Codec

	truth  []byte   // the server's value, as of the last Reconcile
	value  []byte   // after all inputs
	before []byte   // before the last one, if that is unused; else the same
	last   uint32   // the number of the last input
	unused [][]byte // the inputs up to last that truth does not include
	unsent int      // inputs since the last Send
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
	goType := do.InstanceOf(o).GoType()
	own, err := do.Bind(reflect.New(goType).Interface())
	if err != nil {
		return nil, err
	}
	s.input, s.predicted = own.Object().Class().Inputs()
	f, _ := goType.FieldByName(s.predicted.Name)
	if rt := reflect.TypeFor[V](); f.Type != rt {
		return nil, fmt.Errorf("%w: %s is a %v, and the step is about a %v", do.ErrSchema, s.predicted, f.Type, rt)
	}
	if s.values, err = fields.CodecOf(f.Type, s.predicted.Type.Bare()); err != nil {
		return nil, err
	}
	if s.inputs, err = fields.CodecOf(reflect.TypeFor[T](), s.inputType().Bare()); err != nil {
		return nil, err
	}
	s.truth = bytes.Clone(s.served())
	s.before, s.value, s.last = s.truth, s.truth, s.usedIn(s.truth)
	return s, nil
}

func (s *State[V, T]) inputType() *fields.Type { return s.input.Type.Members()[1].Type.Elem() }

// served returns the server's newest value.
func (s *State[V, T]) served() []byte {
	o := s.field.Object()
	if b, ok := do.InstanceOf(o).Saved(s.predicted.Number); ok {
		if b, err := s.predicted.Reshape(o.Class().Field(s.predicted.Number), b, nil); err == nil {
			return b
		}
	}
	return s.predicted.Initial()
}

// Rate returns the inputs per second.
func (s *State[V, T]) Rate() float64 { return s.input.Rate }

// Unused returns how many inputs the server has not confirmed.
func (s *State[V, T]) Unused() int { return len(s.unused) }

// Last returns the number of the last input.
func (s *State[V, T]) Last() uint32 { return s.last }

// Used reports whether the server's newest value includes the input with that number.
func (s *State[V, T]) Used(input uint32) bool { return int32(s.usedIn(s.served())-input) >= 0 }

// Room returns how many more inputs there may be now.
func (s *State[V, T]) Room() int { return int(math.Ceil(s.input.Rate)) - len(s.unused) }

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

// Unsent returns how many inputs wait for the rest of their packet.
func (s *State[V, T]) Unsent() int { return min(s.unsent, len(s.unused)) }

// AddToPacket applies an input. It sends the inputs once size of them have not been sent.
func (s *State[V, T]) AddToPacket(in T, size int) error {
	if s.Room() <= 0 {
		return ErrAhead
	}
	b := s.inputs.Append(nil, unsafe.Pointer(&in))
	if err := s.inputType().Check(b); err != nil {
		return err
	}

	unsent := s.Unsent()
	s.unused, s.last = append(s.unused, b), s.last+1
	if unsent+1 < size {
		s.unsent = unsent + 1
	} else if err := s.Send(); err != nil {
		s.unsent = unsent
		s.unused, s.last = s.unused[:len(s.unused)-1], s.last-1
		return err
	}
	s.before, s.value = s.value, s.apply(s.value, b)
	return nil
}

// Send sends all inputs that are not confirmed.
func (s *State[V, T]) Send() error {
	s.unsent = 0
	f, o := s.field, s.field.Object()
	f.First, f.Inputs = s.last-uint32(len(s.unused))+1, make([]T, len(s.unused))
	for i, b := range s.unused {
		f.Inputs[i] = decode[T](s.inputs, b)
	}
	in := do.InstanceOf(o)
	in.Touch(s.input.Number)
	err := o.Save()
	if err != nil {
		in.UndoField(s.input.Number)
	}
	return err
}

// apply makes one step. A result that the field cannot hold is dropped, as in the AI.
func (s *State[V, T]) apply(value, input []byte) []byte {
	v := s.step(decode[V](s.values, value), decode[T](s.inputs, input))
	if next := s.values.Append(nil, unsafe.Pointer(&v)); s.predicted.Check(next) == nil {
		return next
	}
	return value
}

// Reconcile takes in the server's newest value. If the prediction turns out wrong, it returns what was predicted so far.
func (s *State[V, T]) Reconcile() (before V, corrected bool) {
	if bytes.Equal(s.served(), s.truth) {
		return before, false
	}
	s.truth = bytes.Clone(s.served())
	used := s.usedIn(s.truth)
	ahead := int(int32(s.last - used))
	if ahead < 0 { // the inputs of an earlier session or owner
		s.last, ahead = used, 0
	}
	s.unused = slices.Delete(s.unused, 0, max(0, len(s.unused)-ahead))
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

// Abandon forgets the inputs that are not confirmed, because the object no longer has this owner. The next Reconcile corrects the value.
func (s *State[V, T]) Abandon() {
	if len(s.unused) > 0 {
		s.unused, s.last, s.truth = nil, s.usedIn(s.truth), nil
	}
}

// usedIn returns the number of the last input that a value includes.
func (s *State[V, T]) usedIn(value []byte) uint32 {
	i := slices.IndexFunc(s.predicted.Type.Members(), isUsed)
	n, _, _ := fields.ReadUint(members(value)[i])
	return uint32(n)
}

func isUsed(m fields.Member) bool { return m.Name == "Input" }

// same compares two values, except for what only the server sets: the number of the last input, and timestamps.
func (s *State[V, T]) same(a, b []byte) bool {
	as, bs := members(a), members(b)
	for i, m := range s.predicted.Type.Members() {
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
