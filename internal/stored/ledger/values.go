package ledger

import (
	"bytes"
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/wire"
)

// maxKeys is how many entries one change of a map can have. Beyond that it has one, with both whole values, so that a
// single message cannot keep the database busy.
const maxKeys = 1000

var emptyMap = fields.AppendMapHeader(nil, 0)

// unlessZero returns a value, or nil for the zero value. An entry must not reveal whether a secret is zero.
func unlessZero(f *do.Field, value []byte) []byte {
	if secret.Is(f) || bytes.Equal(value, f.Type.Zero()) {
		return nil
	}
	return value
}

// appendChanges appends the entries for the change of a field, with nothing but their field, key and values. A value is
// nil if there is none.
func appendChanges(list []Entry, f *do.Field, before, after []byte) []Entry {
	switch {
	case bytes.Equal(before, after):
		return list
	case secret.Is(f):
		return append(list, Entry{Field: f.Name})
	case f.Type.Kind() != fields.KindMap:
		return append(list, change(f.Name, f.Type, before, after))
	}

	first := len(list)
	for c := range f.Type.EntryChanges(orEmpty(before), orEmpty(after)) {
		if len(list)-first == maxKeys {
			return append(list[:first], change(f.Name, f.Type, before, after))
		}

		key, _, _ := fields.ReadString(c.Key) // the map was checked
		e := change(f.Name, f.Type.Elem(), c.Old, c.New)
		e.Key = new(string(key))
		list = append(list, e)
	}
	return list
}

func orEmpty(encodedMap []byte) []byte {
	if encodedMap == nil {
		return emptyMap
	}
	return encodedMap
}

func change(field string, t *fields.Type, before, after []byte) Entry {
	e := Entry{Field: field, Old: asJSON(t, before), New: asJSON(t, after)}
	if t.Numeric() {
		e.Amount = difference(e.Old, e.New)
	}
	return e
}

func asJSON(t *fields.Type, value []byte) string {
	if value == nil {
		return ""
	}
	return string(wire.AppendValueJSON(nil, t, value))
}

// difference returns by how much a number in JSON has grown, or 0 if that is not finite.
func difference(before, after string) float64 {
	before = cmp.Or(strings.Trim(before, `"`), "0") // large numbers are quoted
	after = cmp.Or(strings.Trim(after, `"`), "0")

	// As floats, two large integers would lose a small difference.
	a, errA := strconv.ParseUint(before, 10, 64)
	b, errB := strconv.ParseUint(after, 10, 64)
	if errA == nil && errB == nil {
		return float64(b-min(a, b)) - float64(a-min(a, b))
	}

	x, errA := strconv.ParseFloat(before, 64)
	y, errB := strconv.ParseFloat(after, 64)
	if errA != nil || errB != nil || math.IsNaN(y-x) || math.IsInf(y-x, 0) {
		return 0
	}
	return y - x
}
