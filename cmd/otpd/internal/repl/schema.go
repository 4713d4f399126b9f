package repl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

func classNames(s *do.Schema) (names []string) {
	for _, c := range s.Classes() {
		names = append(names, c.Name())
	}
	return names
}

func findClass(s *do.Schema, name string) (*do.Class, error) {
	if c := s.Class(name); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("there is no class %q: the game has %s", name, strings.Join(classNames(s), ", "))
}

func findField(c *do.Class, name string) (*do.Field, error) {
	if f := c.FieldByName(name); f != nil {
		return f, nil
	}
	return nil, fmt.Errorf("%s has no field %q: it has %s", c, name, strings.Join(fieldNames(c, ""), ", "))
}

// fieldNames lists the fields that a command applies to, or all if it is not one for fields of one kind.
func fieldNames(c *do.Class, command string) (names []string) {
	for _, f := range c.Fields() {
		if !slices.Contains([]string{"set", "send", "call", "input"}, command) || commandFor(f) == command {
			names = append(names, f.Name)
		}
	}
	return names
}

// commandFor returns the command that writes a field.
func commandFor(f *do.Field) string {
	switch {
	case f.Kind == do.FieldCall:
		return "call"
	case f.Kind == do.FieldEvent:
		return "send"
	case f.Keywords.Has(fields.Input):
		return "input"
	}
	return "set"
}

func describeField(f *do.Field) string {
	value := f.Type
	if f.Keywords.Has(fields.Input) {
		value = value.Members()[1].Type.Elem() // the command takes one input, and numbers them itself
	}
	text := fmt.Sprintf("%-5s %s %s", commandFor(f), f.Name, describeType(value))
	if f.Reply != nil {
		text += " -> " + describeType(f.Reply)
	}
	switch {
	case f.OwnerAnswers() || !f.Settable():
		return text
	case f.Keywords.SettableBy(fields.Views):
		return text + " (clients: all)"
	}
	return text + " (clients: owner)"
}

// describeType shows a type in the shape of its JSON values, with the names of /schema.json.
func describeType(t *fields.Type) string {
	if t == nil {
		return "[...]"
	}
	switch t.Kind() {
	case fields.KindStruct:
		var members []string
		for _, m := range t.Members() {
			members = append(members, fmt.Sprintf("%q:%s", m.Name, describeType(m.Type)))
		}
		return "{" + strings.Join(members, ",") + "}"
	case fields.KindMap:
		return "{string:" + describeType(t.Elem()) + "}"
	case fields.KindSlice, fields.KindArray:
		return "[" + describeType(t.Elem()) + "]"
	case fields.KindPacked:
		return "float"
	case fields.KindInt64, fields.KindUint64:
		_, hi := t.Range()
		if most, err := strconv.ParseFloat(hi, 64); err != nil || most >= 1<<53 {
			return "bigint"
		}
		return "int"
	case fields.KindInt8, fields.KindInt16, fields.KindInt32, fields.KindUint8, fields.KindUint16, fields.KindUint32:
		return "int"
	}
	return t.Kind().String()
}
