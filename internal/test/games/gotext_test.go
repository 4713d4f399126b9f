package games

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/otpd/otpd/wire"
)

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
