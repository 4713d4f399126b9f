package accountrow

import (
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/secure/precis"

	"github.com/otpd/otpd/internal/stored/lookalike"
	"github.com/otpd/otpd/wire"
)

// nameRule is what a name must be, for people.
const nameRule = "a name has 2 to 24 letters and digits of any script, - and _, and begins with a letter"

// Spelled normalizes a name for display: in lower case, and composed in one way (RFC 8265, UsernameCaseMapped).
func Spelled(name string) (string, error) {
	s, err := precis.UsernameCaseMapped.String(name)
	first, _ := utf8.DecodeRuneInString(s)
	n := utf8.RuneCountInString(s)
	if err != nil || !unicode.IsLetter(first) || n < 2 || n > 24 || strings.ContainsFunc(s, punctuates) {
		return "", &wire.Error{Code: wire.CodeValue, Text: nameRule}
	}
	return s, nil
}

// punctuates reports whether a rune is allowed by RFC 8265 but not in names of accounts.
func punctuates(r rune) bool {
	return r < utf8.RuneSelf && r != '-' && r != '_' && !unicode.IsLetter(r) && !unicode.IsDigit(r)
}

// plain matches the names that are their own key.
var plain = regexp.MustCompile(`^[a-z][a-z0-9_-]{1,23}$`)

// Key returns the key under which the account of a name is stored. Names that look alike have the same key (UTS #39), so
// only one of them can exist. The characters a to z, digits, - and _ all differ from each other.
func Key(name string) string {
	if plain.MatchString(name) {
		return name
	}
	look := lookalike.Skeleton(name)
	if plain.MatchString(look) {
		return look
	}
	return "=" + Digest(look)
}

// DisplayName returns the name of an account as its owner wrote it, from its columns Name and Outside.
func DisplayName(key, label string) string {
	if label == "" || strings.HasPrefix(key, "~") {
		return key
	}
	return label
}

// Digest is 110 bits of a hash: enough to be unique, and short enough for the column.
func Digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return strings.ToLower(base32.StdEncoding.EncodeToString(sum[:])[:22])
}

// SubjectKey returns the key of the account that an issuer of tickets knows by a name. It begins with a tilde, so that no registered name
// can have it.
func SubjectKey(issuer, name string) string {
	return "~" + Digest(fmt.Sprintf("%d %s %s", len(issuer), issuer, name))
}

// MaxKey is the most bytes that the column Name can have.
const MaxKey = 24

// Find returns the key to look up for a name as somebody has typed it, which may be a key itself. ok is false if no account can have it.
func Find(name string) (key string, ok bool) {
	key = strings.ToLower(name)
	if written, err := Spelled(name); err == nil {
		key = Key(written)
	}
	return key, len(key) <= MaxKey && utf8.ValidString(key) && !strings.ContainsRune(key, 0)
}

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

// EndsBefore reports whether the ban ends earlier than another one.
func (b Ban) EndsBefore(other Ban) bool {
	return !b.Until.IsZero() && (other.Until.IsZero() || b.Until.Before(other.Until))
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

// GuestPrefix begins the name of every guest.
const GuestPrefix = "guest#"

// IsGuest reports whether the account with a key is a guest.
func IsGuest(key string) bool { return strings.HasPrefix(key, GuestPrefix) }

// TokenWorks reports whether an entry of the column Tokens is valid, in the account with a key. A guest's token has no
// end. Entries with a sum of another length are no tokens.
func TokenWorks(key string, sum []byte, expires, now time.Time) bool {
	return expires.After(now) || (IsGuest(key) && len(sum) == sha256.Size)
}
