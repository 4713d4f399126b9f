package admin

import (
	"strings"

	"github.com/otpd/otpd/do"
)

// similarClass returns the end of an error that suggests the class which a typo may mean, or nothing.
func similarClass(schema *do.Schema, typed string) string {
	for _, c := range schema.Classes() {
		if isTypo(typed, c.Name()) {
			return ": did you mean " + c.Name() + "?"
		}
	}
	return ""
}

// similarField is similarClass for the fields of some classes.
func similarField(typed string, classes ...*do.Class) string {
	for _, c := range classes {
		for _, f := range c.Fields() {
			if isTypo(typed, f.Name) {
				return ": did you mean " + f.Name + "?"
			}
		}
	}
	return ""
}

// isTypo reports whether two names differ only in case, and in one letter that is missing, extra or wrong.
func isTypo(typed, name string) bool {
	a, b := strings.ToLower(typed), strings.ToLower(name)
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a)+len(b) == 0 || len(a) <= 1 && len(b) <= 1 && len(name) > 2
}
