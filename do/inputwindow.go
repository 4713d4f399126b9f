package do

import (
	"bytes"
	"reflect"
	"unsafe"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/shadow"
	"github.com/otpd/otpd/internal/class/tracking"
)

// An AI takes inputs from the bytes in which they came (Values.NextInput), and the members First and Inputs only
// show them. Each player replaces these many times a second, so they are filled without reflection, and are not
// encoded again to find out that the game has left them alone. A client repeats its inputs for a whole round trip, and
// only the new ones among them are decoded.

// inputWindow is implemented by each Input[T], and is used if T has no slices or maps. Its methods ignore their
// receiver.
type inputWindow interface {
	// filler returns the function that decodes a value into an Input.
	filler() tracking.FillInputs
	// flatShadow returns how an Input is copied and compared.
	flatShadow() shadow.Type
}

func (*Input[T]) filler() tracking.FillInputs { return fillInputs[T] }

func fillInputs[T any](p unsafe.Pointer, value, before []byte, input *fields.Codec) bool {
	first, n, rest, ok := tracking.ReadWindow(value)
	if !ok || n == 0 || n > maxInputRate || len(value) > fields.MaxValueLen {
		return false
	}

	to := (*Input[T])(p)
	inputs := make([]T, n) // the game may have kept the last ones

	known, encoded := inputsFrom(before, first)
	if known > n || !bytes.HasPrefix(rest, encoded) {
		known, encoded = 0, nil
	}
	copy(inputs, to.Inputs[len(to.Inputs)-known:])
	rest = rest[len(encoded):]

	for i := known; i < n; i++ {
		var err error
		rest, err = input.Decode(unsafe.Pointer(&inputs[i]), rest)
		if err != nil {
			return false
		}
	}
	if len(rest) > 0 {
		return false
	}

	to.First = first
	to.Inputs = inputs
	return true
}

func (*Input[T]) flatShadow() shadow.Type {
	size := reflect.TypeFor[T]().Size()
	data := func(i *Input[T]) unsafe.Pointer { return unsafe.Pointer(unsafe.SliceData(i.Inputs)) }

	return shadow.Type{
		Copy: func(to, value unsafe.Pointer) {
			copied, now := (*Input[T])(to), (*Input[T])(value)
			copied.First = now.First
			copied.Inputs = append(copied.Inputs[:0], now.Inputs...)
		},
		Same: func(copied, value unsafe.Pointer) bool {
			a, b := (*Input[T])(copied), (*Input[T])(value)
			return a.First == b.First && len(a.Inputs) == len(b.Inputs) &&
				shadow.SameMemory(data(a), data(b), uintptr(len(a.Inputs))*size)
		},
	}
}

// inputsFrom returns the n inputs of a checked value from a number on, or none if it lacks that one. value may be nil.
func inputsFrom(value []byte, number uint32) (n int, encoded []byte) {
	first, n, encoded, ok := tracking.ReadWindow(value)
	older := number - first
	if !ok || older >= uint32(n) {
		return 0, nil
	}

	for range older {
		length, _ := fields.Skip(encoded)
		encoded = encoded[length:]
	}
	return n - int(older), encoded
}
