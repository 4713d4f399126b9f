package storedargs

import (
	"math"
	"reflect"
	"time"
)

// Changed reports whether the arguments of a job come back different from stored, the result of Encode. path leads to
// the first member that does, as in ".Items[].Count". It has no values and no keys of maps, and is empty for the whole.
func Changed(args any, stored string) (path string, changed bool) {
	if args == nil {
		return "", false
	}

	arrived, ok := Reader{Of: "job"}.tryDecode(stored, reflect.TypeOf(args))
	if !ok {
		return "", true
	}
	return comparison(func(reflect.StructField) bool { return false }).differ(reflect.ValueOf(args), arrived)
}

// tryDecode returns the value of type t that Decode reads, if it succeeds.
func (r Reader) tryDecode(stored string, t reflect.Type) (reflect.Value, bool) {
	v := reflect.New(t)
	return v.Elem(), succeeds(func() error {
		_, err := r.Decode(stored, v.Interface())
		return err
	})
}

// succeeds runs a trial that calls the JSON methods of a game. A panic only fails the trial: the method of an embedded
// pointer panics while that is nil, for example, and the game has not asked for the call.
func succeeds(trial func() error) (ok bool) {
	defer func() { _ = recover() }()
	return trial() == nil
}

// sameAsField reports whether two values of a type agree in the members that a field has.
func sameAsField(a, b reflect.Value) bool {
	_, differ := comparison(isExtra).differ(a, b)
	return !differ
}

// sameVisibly is sameAsField without the members that have json:"-".
func sameVisibly(a, b reflect.Value) bool {
	_, differ := comparison(func(f reflect.StructField) bool { return isExtra(f) || isHidden(f) }).differ(a, b)
	return !differ
}

// comparison reports whether to ignore a member. As in a field, nil equals empty, and a time is only an instant.
type comparison func(reflect.StructField) bool

// differ returns the path to the first difference between two values.
func (c comparison) differ(a, b reflect.Value) (path string, found bool) {
	if !a.IsValid() || !b.IsValid() {
		return "", a.IsValid() != b.IsValid()
	}
	if a.Type() != b.Type() {
		return "", true
	}

	switch a.Kind() {
	case reflect.Pointer, reflect.Interface:
		return c.differ(a.Elem(), b.Elem())
	case reflect.Struct:
		return c.structsDiffer(a, b)
	case reflect.Slice, reflect.Array, reflect.Map:
		return c.elementsDiffer(a, b)
	case reflect.Float32, reflect.Float64:
		return "", math.Float64bits(a.Float()) != math.Float64bits(b.Float())
	case reflect.Func:
		return "", a.IsNil() != b.IsNil()
	}
	return "", !a.Equal(b)
}

func (c comparison) structsDiffer(a, b reflect.Value) (path string, found bool) {
	if a.Type() == timeType && a.CanInterface() {
		return "", !a.Interface().(time.Time).Equal(b.Interface().(time.Time))
	}

	for f := range a.Type().Fields() {
		// Only the methods of a type such as big.Float know which of its states are equal.
		if c(f) || (!f.IsExported() && !f.Anonymous && encodesItself(a.Type())) {
			continue
		}
		if path, found := c.differ(a.FieldByIndex(f.Index), b.FieldByIndex(f.Index)); found {
			return "." + f.Name + path, true
		}
	}
	return "", false
}

func (c comparison) elementsDiffer(a, b reflect.Value) (path string, found bool) {
	if a.Len() != b.Len() {
		return "", true
	}

	for key, elem := range a.Seq2() {
		var other reflect.Value
		if a.Kind() == reflect.Map {
			other = b.MapIndex(key)
		} else {
			other = b.Index(int(key.Int()))
		}
		if path, found := c.differ(elem, other); found {
			return "[]" + path, true
		}
	}
	return "", false
}

// hasExtras reports whether any member with do:"-" has a value.
func hasExtras(v reflect.Value) bool {
	switch t := v.Type(); {
	case t == timeType || !hasParts(t):
	case t.Kind() == reflect.Struct:
		for f, value := range v.Fields() {
			if !value.IsZero() && (isExtra(f) || hasExtras(value)) {
				return true
			}
		}
	default:
		for _, elem := range v.Seq2() {
			if hasExtras(elem) {
				return true
			}
		}
	}
	return false
}
