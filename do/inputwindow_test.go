package do_test

import (
	"slices"
	"testing"
	"unsafe"

	. "github.com/otpd/otpd/do"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/binding"
	"github.com/otpd/otpd/internal/class/fieldset"
)

type tiller struct {
	Turn int8
	Call string
}

type dinghy struct {
	Object
	Tiller Input[tiller]          `do:"rate=30"`
	Hull   struct{ Input uint32 } `do:"required,predicted"`
}

// FuzzInputWindow compares the decoder of inputs with the general one, and Class.Entries with an iterator.
func FuzzInputWindow(f *testing.F) {
	values := []string{
		"\x92\x07\x92\x92\x01\xa1a\x92\xff\xa0",
		"\x92\x08\x92\x92\xff\xa0\x92\x02\xa1b", // repeats the last input of the one before
		"\x92\x08\x91\x92\x05\xa0",              // has another one with that number
		"\x92\x07\x91\x92\x01\xa1a\x92\xff\xa0", // counts too few
		"\x92\x07\x90",
		"\x92\x07\x91\x92\x01\xa0\x00",                 // a byte too many
		"\x92\x07\x92\x92\x01\xa0\x92\xcc\xff\xa0",     // the second input does not fit
		"\x93\x07\x91\x92\x01\xa0",                     // a member too many
		"\x92\xcf\x00\x00\x00\x01abcd\x91\x92\x01\xa0", // First does not fit
	}
	for _, before := range values[:3] {
		for _, value := range values {
			f.Add([]byte(before), []byte(value), false)
			f.Add([]byte(before), []byte(value), true)
		}
	}

	f.Fuzz(func(t *testing.T, before, value []byte, emptied bool) {
		got := New[dinghy]()
		in := binding.InstanceOf(&got.Object)
		input := in.Class.FieldByName("Tiller")
		m := &in.Plan.Members[in.Plan.Find(input.Number)]

		_, _, _ = in.Apply(m.Number, before) // it need not be valid
		if emptied {
			got.Tiller.Inputs = nil
		}

		want := Input[tiller]{First: got.Tiller.First, Inputs: slices.Clone(got.Tiller.Inputs)}
		valid := input.CheckForm(value) == nil
		if valid {
			_, err := m.Codec.Decode(unsafe.Pointer(&want), value)
			require.NoError(t, err)
		}

		_, _, err := in.Apply(m.Number, value)
		require.Equal(t, valid, err == nil)
		require.Equal(t, want.First, got.Tiller.First)
		require.Equal(t, want.Inputs, got.Tiller.Inputs)

		for _, set := range []fields.Map{value, fields.MapOf(fields.Pair{Number: m.Number, Value: value})} {
			it := set.Iter()
			for field, v := range fieldset.Entries(in.Class, set) {
				if set.Valid() == nil {
					require.True(t, it.Next())
					require.Same(t, in.Class.Field(it.Number()), field)
					require.Equal(t, it.Value(), v)
				}
			}
		}
	})
}
