package dc

import (
	"cmp"
	"strings"

	"github.com/otpd/otpd/fields"
)

// scope is the set of names that generated code has used in one place.
type scope map[string]bool

// newScope returns a scope in which the names of a list, separated by spaces, are taken.
func newScope(reserved string) scope {
	s := scope{}
	for name := range strings.FieldsSeq(reserved) {
		s[name] = true
	}
	return s
}

// take returns a name that is still free.
func (s scope) take(name string) string {
	for s[name] {
		name += "_"
	}
	s[name] = true
	return name
}

// typeNames names the classes and structs of a generated client.
type typeNames struct {
	scope
	given   map[string]string // names of structs, by the text of their type
	structs map[string]string // names of the structs that are declared, by the name that they asked for and their type
}

// newTypeNames takes File.TypeNames or nil, and the names that the generated code needs for itself.
func newTypeNames(given map[string]string, reserved string) typeNames {
	return typeNames{scope: newScope(reserved), given: given, structs: map[string]string{}}
}

// ofStruct returns the name of a struct: the given one, or else that of its place. It is new if the caller has yet to declare it.
func (n typeNames) ofStruct(t *fields.Type, place string) (name string, isNew bool) {
	want := cmp.Or(n.given[t.String()], place)
	key := want + " " + t.String()
	if n.structs[key] == "" {
		n.structs[key], isNew = n.take(want), true
	}
	return n.structs[key], isNew
}
