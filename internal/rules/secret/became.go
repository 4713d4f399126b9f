package secret

import "github.com/otpd/otpd/do"

// Became reports whether a field whose value was recorded earlier is secret by now, under its name or a newer one.
func Became(s *do.Schema, class, field string) bool {
	for _, c := range s.Classes() {
		if c.Name() != class && c.Was() != class {
			continue
		}
		for _, f := range c.Fields() {
			if (f.Name == field || f.Was[""] == field) && Is(f) {
				return true
			}
		}
	}
	return false
}
