// Package shrink reduces the generated input of a failed test to the parts that cause the failure.
package shrink

import (
	"iter"
	"reflect"
)

// Minimal simplifies a value that fails, until it does not if any one part of it is left out or set to zero. All
// members of its structs must be exported. What a pointer refers to is kept or dropped as a whole.
func Minimal[T any](value T, fails func(T) bool) T {
	// After a success the search goes on at the same candidate, since those before it have just been tried.
	for progress := true; progress; {
		progress = false

		for skip, found := 0, true; found; {
			found = false
			n := 0

			for v := range simpler(reflect.ValueOf(value)) {
				n++
				if n <= skip {
					continue
				}

				if candidate := v.Interface().(T); fails(candidate) {
					value = candidate
					skip = n - 1
					found = true
					progress = true

					break
				}
			}
		}
	}

	return value
}

// simpler returns copies of a value that lack something, the boldest first.
func simpler(v reflect.Value) iter.Seq[reflect.Value] {
	return func(yield func(reflect.Value) bool) {
		switch v.Kind() {
		case reflect.Interface:
			simpler(v.Elem())(yield)
		case reflect.Slice:
			_ = shorter(v, yield) && simplerParts(v, yield)
		case reflect.Struct, reflect.Array:
			simplerParts(v, yield)
		default:
			if !v.IsZero() {
				yield(reflect.Zero(v.Type()))
			}
		}
	}
}

// shorter yields a slice without each of its halves, quarters and so on. It returns false if yield has.
func shorter(v reflect.Value, yield func(reflect.Value) bool) bool {
	for size := (v.Len() + 1) / 2; size > 0; size /= 2 {
		for end := v.Len(); end > 0; end -= size {
			rest := reflect.AppendSlice(reflect.Zero(v.Type()), v.Slice(0, max(0, end-size)))
			if !yield(reflect.AppendSlice(rest, v.Slice(end, v.Len()))) {
				return false
			}
		}
	}

	return true
}

// simplerParts yields a value with each of its members or elements made simpler. It returns false if yield has.
func simplerParts(v reflect.Value, yield func(reflect.Value) bool) bool {
	part, parts := reflect.Value.Index, reflect.Value.Len
	if v.Kind() == reflect.Struct {
		part, parts = reflect.Value.Field, reflect.Value.NumField
	}

	for i := parts(v) - 1; i >= 0; i-- { // later parts tend to depend on earlier ones
		for simple := range simpler(part(v, i)) {
			whole := reflect.New(v.Type()).Elem()
			if v.Kind() == reflect.Slice {
				whole = reflect.AppendSlice(whole, v)
			} else {
				whole.Set(v)
			}

			part(whole, i).Set(simple)

			if !yield(whole) {
				return false
			}
		}
	}

	return true
}
