package accountrow

import (
	"slices"
	"strings"
	"time"
)

// Banned is the role of an account that cannot log in.
const Banned = "banned"

// Ban has the terms of a ban. The zero value is a ban without end or reason, as the role alone gives it.
//
// The terms are one more entry among the roles, "banned UNTIL REASON", which no role can look like. A column of their own would make each
// game migrate its database, and programs that know only the role would leave them behind when they lift a ban.
type Ban struct {
	Until  time.Time // zero: forever
	Reason string
}

const forever = "forever"

// ReadRoles splits the column Roles. A ban that has ended by now is left out, and so is its role.
func ReadRoles(column []string, now time.Time) (roles []string, ban Ban) {
	for _, entry := range column {
		terms, ok := strings.CutPrefix(entry, Banned+" ")
		if !ok {
			roles = append(roles, entry)
			continue
		}
		until, reason, _ := strings.Cut(terms, " ")
		ban.Until, _ = time.Parse(time.RFC3339, until) // anything else is forever
		ban.Reason = reason
	}
	if !slices.Contains(roles, Banned) || !ban.Until.IsZero() && !now.Before(ban.Until) {
		return slices.DeleteFunc(roles, func(r string) bool { return r == Banned }), Ban{}
	}
	return roles, ban
}

// WriteRoles returns the column Roles. The ban counts only with the role Banned.
func WriteRoles(roles []string, ban Ban) []string {
	if ban == (Ban{}) || !slices.Contains(roles, Banned) {
		return roles
	}
	until := forever
	if !ban.Until.IsZero() {
		until = ban.Until.UTC().Format(time.RFC3339)
	}
	return append(slices.Clip(roles), Banned+" "+until+" "+ban.Reason)
}

// Message is what the player is told.
func (b Ban) Message() string {
	text := "this account is banned"
	if !b.Until.IsZero() {
		text += " until " + b.Until.UTC().Format("2006-01-02 15:04:05 MST")
	}
	if b.Reason != "" {
		text += ": " + b.Reason
	}
	return text
}
