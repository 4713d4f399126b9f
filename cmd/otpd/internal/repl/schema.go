package repl

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// schema is what the commands need of /schema.json.
type schema struct {
	UberDOGs map[string]string // class by id
	Classes  []*class
}

type class struct {
	Name   string
	Is     []string
	Fields []*field
}

type field struct {
	Name, Kind, Send string
	Type, Reply      *valueType
	Input            float64 // steps per second
	Predicted        bool
}

type valueType struct {
	Is string
	Of json.RawMessage
}

func (s *schema) class(name string) *class {
	if i := slices.IndexFunc(s.Classes, func(c *class) bool { return c.Name == name }); i >= 0 {
		return s.Classes[i]
	}
	return nil
}

func (s *schema) classNames() (names []string) {
	for _, c := range s.Classes {
		names = append(names, c.Name)
	}
	return names
}

func (s *schema) mustClass(name string) (*class, error) {
	if c := s.class(name); c != nil {
		return c, nil
	}
	return nil, fmt.Errorf("there is no class %q: the game has %s", name, strings.Join(s.classNames(), ", "))
}

func (c *class) field(name string) (*field, error) {
	if i := slices.IndexFunc(c.Fields, func(f *field) bool { return f.Name == name }); i >= 0 {
		return c.Fields[i], nil
	}
	return nil, fmt.Errorf("%s has no field %q: it has %s", c.Name, name, strings.Join(c.fieldNames(""), ", "))
}

// fieldNames lists the fields that a command applies to, or all if it is not one for fields of one kind.
func (c *class) fieldNames(command string) (names []string) {
	for _, f := range c.Fields {
		if !slices.Contains([]string{"set", "send", "call", "input"}, command) || f.command() == command {
			names = append(names, f.Name)
		}
	}
	return names
}

// command returns the command that writes the field.
func (f *field) command() string {
	switch {
	case f.Kind == "call":
		return "call"
	case f.Kind == "event":
		return "send"
	case f.Input > 0:
		return "input"
	}
	return "set"
}

func (f *field) String() string {
	value := f.Type
	var sent struct{ Inputs struct{ Of *valueType } }
	if f.Input > 0 && json.Unmarshal(f.Type.Of, &sent) == nil {
		value = sent.Inputs.Of // the command takes one input, and numbers them itself
	}
	text := fmt.Sprintf("%-5s %s %s", f.command(), f.Name, value)
	if f.Reply != nil {
		text += " -> " + f.Reply.String()
	}
	if f.Send != "" {
		text += " (clients: " + f.Send + ")"
	}
	return text
}

// String shows the type in the shape of its JSON values.
func (t *valueType) String() string {
	if t == nil {
		return "[...]"
	}
	var elem valueType
	switch {
	case t.Is == "struct":
		var members []string
		d := json.NewDecoder(strings.NewReader(string(t.Of))) // keeps the order of the members
		_, _ = d.Token()                                      // the brace, if there are members
		for d.More() {
			name, _ := d.Token() // the daemon wrote it
			var member valueType
			if d.Decode(&member) != nil {
				break
			}
			members = append(members, fmt.Sprintf("%q:%s", name, &member))
		}
		return "{" + strings.Join(members, ",") + "}"
	case t.Is == "packed":
		return "float"
	case json.Unmarshal(t.Of, &elem) != nil:
		return t.Is
	case t.Is == "map":
		return "{string:" + elem.String() + "}"
	}
	return "[" + elem.String() + "]"
}
