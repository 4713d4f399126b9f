package storedargs

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// isExtra reports whether package fields leaves a member out.
func isExtra(f reflect.StructField) bool { return f.Tag.Get("do") == "-" }

// isHidden reports whether a tag keeps a member from encoding/json.
func isHidden(f reflect.StructField) bool { return f.Tag.Get("json") == "-" }

// typedMembers returns the members of a struct in the typed form.
func typedMembers(t reflect.Type) (members []member) {
	for f := range t.Fields() {
		if !isExtra(f) {
			m := newMember(f, f.Name, "")
			m.index = f.Index
			members = append(members, m)
		}
	}
	return members
}

// plainMembers returns the members of a struct in the plain form. Unlike membersOf, which decides what Encode writes,
// it settles equal keys exactly as encoding/json does: the least nested member wins, and then the one with a tag.
func plainMembers(t reflect.Type) (members []member) {
	rank := func(m member) int {
		if m.tagged {
			return 2*len(m.index) - 1
		}
		return 2 * len(m.index)
	}

	all := flatten(t, nil, nil)
	slices.SortStableFunc(all, func(a, b member) int { return len(a.index) - len(b.index) })
	for _, m := range all {
		switch i := slices.IndexFunc(members, func(other member) bool { return other.key == m.key }); {
		case i < 0:
			members = append(members, m)
		case rank(m) < rank(members[i]):
			members[i] = m
		case rank(m) == rank(members[i]):
			members[i].ambiguous = true
		}
	}
	return members
}

// validKey matches the names that encoding/json accepts in a tag.
var validKey = regexp.MustCompile(`^[\pL\p{Nd}!#$%&()*+\-./:;<=>?@\[\]^_{|}~ ]+$`)

// flatten returns the members of a struct and of its embedded structs. The struct is at an index within outer ones.
func flatten(t reflect.Type, index []int, outer []reflect.Type) (members []member) {
	if slices.Contains(outer, t) {
		return nil
	}

	for f := range t.Fields() {
		key, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !validKey.MatchString(key) {
			key = ""
		}
		at := slices.Concat(index, f.Index)

		switch embedded := f.Anonymous && pointee(f.Type).Kind() == reflect.Struct; {
		case isHidden(f) || (!f.IsExported() && !embedded):
		case embedded && key == "":
			members = append(members, flatten(pointee(f.Type), at, append(outer, t))...)
		default:
			m := newMember(f, key, options)
			m.index = at
			m.tagged = key != ""
			m.quoted = slices.Contains(strings.Split(options, ","), "string") && isScalar(pointee(f.Type))
			members = append(members, m)
		}
	}
	return members
}

// isScalar reports whether a type is a bool, a real number or a string.
func isScalar(t reflect.Type) bool { return t.Kind() <= reflect.Float64 || t.Kind() == reflect.String }

// differOnlyInCase reports whether the keys of any two members do.
func differOnlyInCase(members []member) bool {
	for i, m := range members {
		if slices.ContainsFunc(members[:i], func(other member) bool { return strings.EqualFold(other.key, m.key) }) {
			return true
		}
	}
	return false
}
