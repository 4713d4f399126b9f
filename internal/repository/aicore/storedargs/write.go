package storedargs

import (
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/stored/argtext"
)

// The typed form sees a value as package fields does: members have their Go names, an embedded struct is a member like
// any other, and methods do not count. Like the plain form, it keeps the offset of a time, all digits of a packed
// float, and the difference between nil and empty.

var (
	timeType = reflect.TypeFor[time.Time]()
	idType   = reflect.TypeFor[do.ID]()
)

// typed returns a value of which encoding/json writes the typed form of v.
func (p *position) typed(v reflect.Value) any {
	switch t := v.Type(); {
	case t.Kind() == reflect.Bool:
		return v.Bool()
	case t.Kind() == reflect.String:
		return v.String()
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return typedFloat(v.Float(), t.Bits())
	case v.IsZero() && sameAsField(v, reflect.Zero(t)): // IsZero is true for -0, too
		return nil // a release without this member can tell that it drops nothing
	case t == timeType:
		return typedTime(v.Interface().(time.Time))
	case isID(t):
		return v.Convert(idType).Interface()
	case isBytes(t):
		return v.Bytes()
	case t.Kind() == reflect.Struct:
		return p.typedStruct(v)
	case t.Kind() == reflect.Map:
		return p.typedMap(v)
	}

	list := make([]any, v.Len())
	for i := range list {
		list[i] = p.typed(v.Index(i))
	}
	return list
}

func (p *position) typedStruct(v reflect.Value) map[string]any {
	o := make(map[string]any)
	members := typedMembers(v.Type())
	if was := earlierNames(members); len(was) > 0 && !p.recorded {
		p.recorded = true
		o[wasKey] = was
	}

	for _, m := range members {
		key := m.key
		if isHidden(v.Type().FieldByIndex(m.index)) || isRedacted(v.FieldByIndex(m.index)) {
			key = argtext.HiddenPrefix + key
		}
		o[key] = p.member(m.key).typed(v.FieldByIndex(m.index))
	}
	return o
}

func (p *position) typedMap(v reflect.Value) map[string]any {
	keys := v.MapKeys() // in order, because the first element gets the record of earlier names
	slices.SortFunc(keys, func(a, b reflect.Value) int { return strings.Compare(a.String(), b.String()) })

	o := make(map[string]any, len(keys))
	for _, key := range keys {
		o[key.String()] = p.typed(v.MapIndex(key))
	}
	return o
}

// typedFloat returns a number, or one of the strings "NaN", "+Inf" and "-Inf".
func typedFloat(f float64, bits int) any {
	switch {
	case math.IsNaN(f) || math.IsInf(f, 0):
		return strconv.FormatFloat(f, 'g', -1, bits)
	case bits == 32:
		return float32(f)
	}
	return f
}

// typedTime returns a time in UTC if RFC 3339 cannot express its offset.
func typedTime(t time.Time) time.Time {
	const day = 24 * 60 * 60
	if _, offset := t.Zone(); offset%60 != 0 || max(offset, -offset) >= day {
		return t.UTC()
	}
	return t
}

func isID(t reflect.Type) bool {
	return t.Kind() == reflect.Array && t.Name() != "" && t.ConvertibleTo(idType)
}

func isBytes(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8
}
