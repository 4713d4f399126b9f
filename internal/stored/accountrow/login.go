package accountrow

import (
	"slices"
	"strings"
)

// FirstLogin returns the external login that has created an account, from its columns Name and Outside. ok is false
// for other accounts, and once that login was unlinked.
func FirstLogin(key, label string) (issuer, subject string, ok bool) {
	if !strings.HasPrefix(key, "~") {
		return "", "", false
	}

	// Both parts may contain slashes.
	for i, r := range label {
		if r == '/' && SubjectKey(label[:i], label[i+1:]) == key {
			return label[:i], label[i+1:], true
		}
	}

	// The label was too long for its column.
	issuer, subject, _ = strings.Cut(label, "/")
	return issuer, subject, label != ""
}

// Privileges returns the roles that may give an account power in the game, which are all but Banned.
func Privileges(roles []string) []string {
	return slices.DeleteFunc(slices.Clone(roles), func(role string) bool { return role == Banned })
}
