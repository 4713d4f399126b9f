package tracking

import (
	"reflect"
	"slices"
	"unsafe"

	"github.com/otpd/otpd/fields"
)

// FillInputs decodes a value into the do.Input at p. If the value has another form, it reports false and changes
// nothing. Unless it is nil, before is the encoding of what the Input has now.
type FillInputs func(p unsafe.Pointer, value, before []byte, input *fields.Codec) bool

// UsedInput returns the number of the last input that was used.
func (vs *Values) UsedInput() uint32 { return vs.used }

// UsedMember is the member of a predicted field with the number of the last input that was used.
const UsedMember = "Input"

// isExact reports whether t has only bools and numbers that its encoding does not round.
func isExact(t *fields.Type) bool {
	switch t.Kind() {
	case fields.KindStruct:
		return !slices.ContainsFunc(t.Members(), func(m fields.Member) bool { return !isExact(m.Type) })
	case fields.KindPacked:
		return false
	}
	return t.Kind() == fields.KindBool || t.Numeric()
}

// usedIn returns the place of the number of the last input in the Go value of member i, or nil if that is not
// predicted.
func (vs *Values) usedIn(i int) *uint32 {
	if at := vs.Plan.Members[i].used; at != 0 {
		return (*uint32)(unsafe.Add(vs.Base, at))
	}
	return nil
}

// noteUsed reads the number of the last input from a value that was just decoded.
func (vs *Values) noteUsed(i int) {
	if p := vs.usedIn(i); p != nil {
		vs.used = *p
	}
}

// restoreUsed writes it into the Go value, which the game may have replaced as a whole.
func (vs *Values) restoreUsed(i int) {
	if p := vs.usedIn(i); p != nil {
		*p = vs.used
	}
}

// NextInput returns the oldest input that was received and not used. If inputs before it are missing, they are skipped.
// arg is valid until the next value of the field arrives.
func (vs *Values) NextInput() (number uint32, arg []byte, ok bool) {
	if vs.Plan.input < 0 {
		return 0, nil, false
	}
	// Apply has checked the form.
	i := vs.Plan.input
	first, n, b, _ := ReadWindow(vs.narrowed(&vs.Plan.Members[i], vs.saved(i)))
	k := int(max(0, int32(vs.used+1-first)))
	if k >= n {
		return 0, nil, false
	}
	for range k + 1 {
		length, _ := fields.Skip(b)
		arg, b = b[:length], b[length:]
	}
	return first + uint32(k), arg, true
}

// IdleInput returns the input of zero values, if the tag of the object's Input has the word idle.
func (vs *Values) IdleInput() (arg []byte, ok bool) {
	if vs.Plan.input < 0 {
		return nil, false
	}
	m := &vs.Plan.Members[vs.Plan.input]
	if !m.Idle {
		return nil, false
	}
	return m.Input.Append(nil, reflect.New(m.InputType).UnsafePointer()), true
}

// UseInput marks the inputs up to a number as used. It also rounds the predicted field to what its type can hold,
// because that is the value from which clients compute the next step.
func (vs *Values) UseInput(number uint32) {
	vs.used = number
	i := vs.Plan.predicted
	vs.distrust(i)
	if vs.Plan.Members[i].exact {
		vs.restoreUsed(i)
		return
	}

	if v := vs.encode(i); vs.check(i, v) == nil {
		vs.decode(i, v)
	}
}

// ReadWindow reads the beginning of a value of an Input. The n inputs follow in rest.
func ReadWindow(value []byte) (first uint32, n int, rest []byte, ok bool) {
	members, rest, err := fields.ReadArrayHeader(value)
	if err != nil || members != 2 {
		return 0, 0, nil, false
	}

	number, rest, err := fields.ReadUint(rest)
	if err != nil || number != uint64(uint32(number)) {
		return 0, 0, nil, false
	}

	n, rest, err = fields.ReadArrayHeader(rest)
	return uint32(number), n, rest, err == nil
}

// applyInputs is Apply for member i, if that is an Input and the value is a usual one. Otherwise it reports false.
func (vs *Values) applyInputs(i int, value []byte) (old []byte, ok bool) {
	m := &vs.Plan.Members[i]
	if m.Fill == nil || vs.Longer() {
		return nil, false
	}

	var before []byte
	if vs.likeCopy(m.group, &vs.Plan.groups[m.group]) {
		before = vs.saved(i)
	}
	if filled := m.Fill(vs.pointer(i), value, before, m.Input); !filled {
		return nil, false
	}

	old = vs.setSaved(i, value)
	vs.copyGroup(m.group)
	return old, true
}
