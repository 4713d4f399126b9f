package admin

import (
	"errors"
	"net/http"
	"regexp"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/secret"
	"github.com/otpd/otpd/wire"
)

// Texts that other parts have written may quote values. These functions keep private and secret ones out of answers.

// storedField finds the field in the database's error about a stored value.
var storedField = regexp.MustCompile(`stored ([\pL\d_]+\.[\pL\d_]+):`)

// unquoted replaces the error of a read if it is about a stored value, of which it may quote a part. err may be nil.
func unquoted(err error) error {
	if !errors.Is(err, database.ErrValue) && !errors.Is(err, wire.CodeValue) && !errors.Is(err, wire.CodeConstraint) {
		return err
	}
	if m := storedField.FindStringSubmatch(err.Error()); m != nil {
		return Errorf(http.StatusUnprocessableEntity, "a stored value of %s does not fit its field: correct it by SQL", m[1])
	}
	return Errorf(http.StatusUnprocessableEntity, "a stored value does not fit its field: correct it by SQL")
}

// quotedKey matches the key of a map in an error of fields.Type.Check, which quotes nothing else of a value. The text may have been cut.
var quotedKey = regexp.MustCompile(`(\[|key )"(?:[^"\\]|\\.?)*"?`)

// withoutKeys returns the text with which a session was ended, without what it quotes of a value that the client has sent.
func withoutKeys(text string) string { return quotedKey.ReplaceAllString(text, "$1...") }

// panicText returns what a role may read of a handler's panic, which may quote its argument. schema may be nil.
func panicText(role api.Role, schema *do.Schema, x wire.Incident) string {
	if !role.Includes(api.RoleDeveloper) || schema == nil {
		return ""
	}
	if c := schema.Class(x.Class); c != nil {
		for _, f := range c.Fields() {
			if x.Handler == "On"+f.Name && secret.Is(f) {
				return "the details are hidden, because the field is secret"
			}
		}
	}
	return x.Text
}
