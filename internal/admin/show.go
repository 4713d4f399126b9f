package admin

import (
	"errors"
	"net/http"
	"regexp"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/admin/api"
	"github.com/otpd/otpd/internal/secret"
	"github.com/otpd/otpd/wire"
)

// Hides returns why a role does not see the values of a field, or nothing.
func Hides(role api.Role, f *do.Field) api.Hidden {
	const stranger = fields.Views | fields.Outside
	switch {
	case secret.Is(f):
		return api.Secret
	case role.Includes(api.RoleDeveloper), f.Keywords.ToldTo(stranger), f.Keywords.ShownTo(stranger):
		return ""
	}
	return api.Private
}

// Show returns the value of a field, or the argument of an event or call, as a role may see it. value is nil if there is none.
func Show(role api.Role, f *do.Field, value []byte) api.Value {
	if hidden := Hides(role, f); hidden != "" || len(value) == 0 {
		return api.Value{Hidden: hidden}
	}
	return api.Value{Value: wire.AppendFieldJSON(nil, f, value)}
}

// ShowResult is Show for the result of a call.
func ShowResult(role api.Role, f *do.Field, result []byte) api.Value {
	if hidden := Hides(role, f); hidden != "" || len(result) == 0 || f.Reply == nil {
		return api.Value{Hidden: hidden}
	}
	return api.Value{Value: wire.AppendValueJSON(nil, f.Reply, result)}
}

// ShowAll is Show for each entry of a map, by the names of the fields. Fields that the class does not have are left out.
func ShowAll(role api.Role, c *do.Class, values fields.Map) map[string]api.Value {
	all := map[string]api.Value{}
	for it := values.Iter(); it.Next(); {
		if f := c.Field(it.Number()); f != nil && f.Number < do.PlaceField {
			all[f.Name] = Show(role, f, it.Value())
		}
	}
	return all
}

// isMark reports whether the rows of a class are otpd's own notes about zones, and no objects. A game without places may use that name.
func isMark(c *do.Class) bool { return c.Name() == do.PlaceMark && c.Traits().Persistent }

// storedAt returns the location in the row of a persistent object, zero if it has none.
func storedAt(row fields.Map) do.Location {
	value, _ := row.Get(do.PlaceField)
	text, _, _ := fields.ReadString(value)
	at, _ := do.ParseLocation(string(text))
	return at
}

// NameField returns the field that names the objects of a class for a role, or nil.
func NameField(role api.Role, c *do.Class) *do.Field {
	f := c.FieldByName("Name")
	if f == nil || f.Kind != do.FieldState || f.Type.Kind() != fields.KindString || Hides(role, f) != "" {
		return nil
	}
	return f
}

// Ref names an object that has the given values.
func Ref(role api.Role, id do.ID, c *do.Class, values fields.Map) api.ObjectRef {
	ref := api.ObjectRef{ID: id, Class: c.Name()}
	if f := NameField(role, c); f != nil {
		value, _ := values.Get(f.Number)
		name, _, _ := fields.ReadString(value) // empty without a value
		ref.Name = string(name)
	}
	return ref
}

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
