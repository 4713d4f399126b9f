package games

import (
	"fmt"
	"iter"
	"reflect"
	"strings"

	"github.com/otpd/otpd/wire"
)

// shrink returns a game that fails, and that does not if any one part of it is left out or set to zero.
func shrink(g Game, fails func(Game) bool) Game {
	// After a success the search goes on at the same candidate, since those before it have just been tried.
	for progress := true; progress; {
		progress = false

		for skip, found := 0, true; found; {
			found = false
			n := 0

			for v := range simpler(reflect.ValueOf(g)) {
				n++
				if n <= skip {
					continue
				}

				if candidate := v.Interface().(Game); fails(candidate) {
					g = candidate
					skip = n - 1
					found = true
					progress = true

					break
				}
			}
		}
	}

	return g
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

	for i := parts(v) - 1; i >= 0; i-- { // the steps are the last member of a game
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

// goText returns a game as a Go expression, with a line for each step.
func goText(g Game) string {
	var b strings.Builder

	steps := g.Steps
	g.Steps = nil

	b.WriteString(strings.TrimSuffix(oneLine(g), "}"))
	if !reflect.ValueOf(g).IsZero() {
		b.WriteString(", ")
	}

	b.WriteString("Steps: []Step{\n")
	for _, s := range steps {
		fmt.Fprintf(&b, "\t%s,\n", oneLine(s))
	}

	return b.String() + "}}"
}

// oneLine returns a part of a game as a Go expression. Members that are zero are left out, unless they have a name.
func oneLine(x any) string {
	v := reflect.ValueOf(x)
	name := strings.ReplaceAll(v.Type().String(), "games.", "")

	var parts []string

	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			member := v.Field(i).Interface()
			if _, named := member.(fmt.GoStringer); named || !v.Field(i).IsZero() {
				parts = append(parts, v.Type().Field(i).Name+": "+oneLine(member))
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, oneLine(v.Index(i).Interface()))
		}
	default:
		return scalarText(x)
	}

	return name + "{" + strings.Join(parts, ", ") + "}"
}

func scalarText(x any) string {
	switch x := x.(type) {
	case fmt.GoStringer:
		return x.GoString()
	case wire.Code:
		return "wire.Code" + x.Name()
	}

	return fmt.Sprint(x)
}
