// Package secret decides which fields are hidden from all operators: in the admin API, in /truth and in traces.
package secret

import "github.com/otpd/otpd/do"

// Is reports whether nobody may see the values, arguments, results and error texts of a field. The credentials of package auth are
// known by name, so that they are also hidden in games that were built with an older release.
func Is(f *do.Field) bool {
	switch f.Class.Name() {
	case "Auth":
		return f.Secret || f.Kind == do.FieldCall
	case "Account":
		return f.Secret || f.Name == "Hash" || f.Name == "Tokens"
	}
	return f.Secret
}
