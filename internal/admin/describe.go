package admin

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/otpd/otpd/clientagent"
	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/class/decl"
	"github.com/otpd/otpd/internal/class/fieldset"
	"github.com/otpd/otpd/internal/class/rights"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/internal/rules/secret"
	"github.com/otpd/otpd/wire"
)

func fingerprint(s *do.Schema) string {
	sum := s.Fingerprint()
	return hex.EncodeToString(sum[:])
}

func (s *Server) describeSchema(r *Request) (any, error) {
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	out := api.Schema{Fingerprint: fingerprint(schema), Text: string(schema.Text())}
	for _, u := range schema.UberDOGs() {
		out.UberDOGs = append(out.UberDOGs, api.UberDOG{ID: u.ID, Class: u.Class, Anonymous: u.Anonymous})
	}
	for _, c := range schema.Classes() {
		if IsMark(c) {
			continue
		}
		class := api.Class{Name: c.Name(), Stored: c.Traits().Persistent, Traits: c.Traits().String()}
		class.Actions = describeActions(r.Operator.Role, c)
		for _, p := range c.Parents() {
			class.Parents = append(class.Parents, p.Name())
		}
		for _, f := range c.Fields() {
			class.Stored = class.Stored || f.Keywords.Has(fields.DB)
			class.Fields = append(class.Fields, describeField(r.Operator.Role, f))
		}
		out.Classes = append(out.Classes, class)
	}
	return out, nil
}

// describeField includes the defaults of hidden fields: they are a part of the schema, which every client gets.
func describeField(role api.Role, f *do.Field) api.ClassField {
	out := api.ClassField{
		Name: f.Name, Kind: f.Kind.String(), Keywords: strings.Fields(fieldset.Words(f).String()),
		Hidden: Hides(role, f), Type: describeType(f.Type), Reply: describeType(f.Reply),
		Settable: f.Kind == do.FieldState && maySet(role, f), Operator: api.Role(rights.Level(f)),
	}
	if f.Default != nil {
		out.Default = wire.AppendFieldJSON(nil, f, f.Default)
	}
	if f.Kind == do.FieldMolecular {
		out.Type = &api.Type{Kind: fields.KindStruct.String()}
		zero, names := map[string]json.RawMessage{}, []string{}
		for _, p := range f.Parts {
			t := describeType(p.Type)
			out.Type.Members, zero[p.Name], names = append(out.Type.Members, api.Member{Name: p.Name, Type: t}), t.Zero, append(names, p.Name+" "+t.Text)
		}
		out.Type.Text = "{" + strings.Join(names, ", ") + "}"
		out.Type.Zero, _ = json.Marshal(zero) // its parts are JSON
	}
	return out
}

func describeType(t *fields.Type) *api.Type {
	if t == nil {
		return nil
	}
	// value returns the JSON of a value in the form of a tag, nil for an empty text.
	value := func(text string) json.RawMessage {
		encoded, err := t.Bare().ParseText(text)
		if text == "" || err != nil {
			return nil
		}
		return wire.AppendValueJSON(nil, t, encoded)
	}
	out := &api.Type{
		Kind: t.Kind().String(), Text: t.String(), Zero: wire.AppendValueJSON(nil, t, t.Zero()), Pattern: t.Pattern(), Elem: describeType(t.Elem()), Key: describeType(t.Key()),
	}
	lo, hi := t.Range()
	out.Min, out.Max = value(lo), value(hi)
	for _, one := range t.OneOf() {
		if t.Kind() == fields.KindString {
			out.OneOf = append(out.OneOf, wire.AppendValueJSON(nil, t, fields.AppendString(nil, one)))
		} else {
			out.OneOf = append(out.OneOf, value(one))
		}
	}
	for _, m := range t.Members() {
		out.Members = append(out.Members, api.Member{Name: m.Name, Type: describeType(m.Type)})
	}
	switch t.Kind() {
	case fields.KindPacked:
		base, _, _, _ := t.Packing()
		out.Kind = base.String()
	case fields.KindArray:
		out.MinLen, out.MaxLen = t.Len(), new(t.Len())
	case fields.KindString, fields.KindBytes, fields.KindSlice, fields.KindMap:
		least, most := t.Lengths()
		if out.MinLen = least; most < fields.MaxValueLen {
			out.MaxLen = &most
		}
	}
	return out
}

// clientSchemaQuestion asks for the number of sessions by fingerprint.
var clientSchemaQuestion = Question[struct{}, map[string]int]{Name: "client schemas"}

func (s *Server) countSchemas(ctx context.Context, _ api.Role, _ struct{}) (map[string]int, error) {
	all := map[string]int{}
	for _, a := range s.Agents {
		err := a.Inspect(ctx, func(st *clientagent.State) {
			for sum, n := range st.ClientSchemas() {
				all[hex.EncodeToString([]byte(sum))] += n
			}
		})
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func (s *Server) clientSchemas(r *Request) (any, error) {
	schema, err := s.Schema(r.Context())
	if err != nil {
		return nil, err
	}
	answers, silent := clientSchemaQuestion.AskAll(r, struct{}{})
	count := map[string]int{}
	for _, a := range answers {
		for sum, n := range a.Value {
			count[sum] += n
		}
	}
	out := api.ClientSchemas{Silent: silent}
	for sum, n := range count {
		out.Schemas = append(out.Schemas, api.ClientSchema{Fingerprint: sum, Current: sum == fingerprint(schema), Sessions: n})
	}
	slices.SortFunc(out.Schemas, func(a, b api.ClientSchema) int {
		return cmp.Or(cmp.Compare(b.Sessions, a.Sessions), cmp.Compare(a.Fingerprint, b.Fingerprint))
	})
	return out, nil
}

// SimilarClass returns the end of an error that suggests the class which a typo may mean, or nothing.
func SimilarClass(schema *do.Schema, typed string) string {
	for _, c := range schema.Classes() {
		if isTypo(typed, c.Name()) {
			return ": did you mean " + c.Name() + "?"
		}
	}
	return ""
}

// SimilarField is SimilarClass for the fields of some classes.
func SimilarField(typed string, classes ...*do.Class) string {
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

// Hides returns why a role does not see the values of a field, or nothing.
func Hides(role api.Role, f *do.Field) api.Hidden {
	const stranger = fields.Views | fields.Outside | fields.Closed
	switch {
	case secret.Is(f):
		return api.Secret
	case role.Includes(api.RoleSupport), f.Keywords.ToldTo(stranger), f.Keywords.ShownTo(stranger), isOpenTo(role, f):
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
		if f := c.Field(it.Number()); f != nil && f.Number < decl.PlaceField {
			all[f.Name] = Show(role, f, it.Value())
		}
	}
	return all
}

// IsMark reports whether the rows of a class are otpd's own notes about zones, and no objects. A game without places
// may use that name.
func IsMark(c *do.Class) bool { return c.Name() == decl.PlaceMark && c.Traits().Persistent }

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

// Unquoted replaces the error of a read if it is about a stored value, of which it may quote a part. err may be nil.
func Unquoted(err error) error {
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

// PanicText returns what a role may read of a handler's panic, which may quote its argument. schema may be nil.
func PanicText(role api.Role, schema *do.Schema, x wire.Incident) string {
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
