package player

import (
	"bytes"
	"encoding/json"
	"math"
	"strconv"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/repository/clientcore"
	"github.com/otpd/otpd/wire"
)

// field is a field in the game's schema and in the server's, whose structs and arrays may be longer.
type field struct{ declared, served *do.Field }

// fieldOf looks up a field of the server in the game's schema.
func (p *player) fieldOf(record *clientcore.Object, served *do.Field) (f field, known bool) {
	if class := p.classOf(record); class != nil {
		f = field{class.Field(served.Number), served}
	}
	return f, f.declared != nil
}

// field looks up a field that a command names.
func (o *object) field(name string) (field, error) {
	declared := o.class.FieldByName(name)
	if declared == nil {
		return field{}, refuse(wire.CodeNoField, "%s has no field %.40q", o.class, name)
	}

	served := o.record.Class.Field(declared.Number)
	if served == nil {
		return field{}, refuse(wire.CodeNoField, "the server's %s has no field %s", o.class, name)
	}
	return field{declared, served}, nil
}

// findField returns the object and the field that a command names.
func (p *player) findField(c *command) (*object, field, error) {
	o, err := p.find(c.ID)
	if err != nil {
		return nil, field{}, err
	}

	f, err := o.field(c.Field)
	return o, f, err
}

// misused returns the error for a command that does not fit the kind of a field.
func (f field) misused() error {
	verb := "send"
	if f.served.Kind == do.FieldState {
		verb = "set"
	}
	if f.served.Kind == do.FieldCall {
		verb = "call"
	}
	return refuse(wire.CodeMalformed, "use %s for %s", verb, f.declared)
}

// reply returns the result of a call as a field of its own.
func (f field) reply() field {
	return field{withType(f.declared, f.declared.Reply), withType(f.served, f.served.Reply)}
}

// withType returns a field for values of another type, which has the name of f in errors.
func withType(f *do.Field, t *fields.Type) *do.Field {
	return &do.Field{Name: f.Name, Class: f.Class, Kind: do.FieldEvent, Type: t}
}

// narrow returns a value of the server in the game's type. One that is unset or malformed gives the initial value.
func (f field) narrow(value []byte) []byte {
	if value == nil {
		value = f.served.Initial()
	}

	value, err := f.declared.Reshape(f.served, value, nil)
	if err != nil || f.declared.CheckForm(value) != nil {
		return f.declared.Initial()
	}
	return value
}

// format returns a value of the server as the game gets it.
func (f field) format(value []byte) json.RawMessage {
	return formatValue(f.declared.Type, f.narrow(value))
}

// parse encodes a value of the game for the server, whose limits count. What the game's type lacks is taken from
// before, which may be nil.
func (f field) parse(v any, before []byte) ([]byte, error) {
	unlimited := f.declared
	if unlimited.Kind != do.FieldMolecular {
		unlimited = withType(f.declared, f.declared.Type.Bare())
	}
	value, err := wire.ParseFieldJSON(unlimited, v)
	if err != nil {
		return nil, refuse(wire.CodeValue, "%v", err)
	}

	value, err = f.served.Reshape(f.declared, value, before)
	if err != nil {
		return nil, err
	}
	if err := f.served.Check(value); err != nil {
		return nil, refuse(wire.CodeValue, "%s: %v", f.declared.Name, err)
	}
	return value, nil
}

// gameJSON is the form that JSON clients get, except that a float never looks like an int.
var gameJSON = fields.JSON{Append: func(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
	n, err := fields.Skip(b)
	if err != nil {
		return nil, nil, err
	}

	out = wire.AppendValueJSON(dst, t, b[:n])
	if isFloat(t) {
		out = withPoint(out, len(dst))
	}
	return out, b[n:], nil
}}

func formatValue(t *fields.Type, value []byte) json.RawMessage {
	text, _, err := gameJSON.AppendValue(nil, t, value)
	if err != nil {
		return json.RawMessage("null")
	}
	return text
}

func isFloat(t *fields.Type) bool {
	return t.Kind() == fields.KindFloat32 || t.Kind() == fields.KindFloat64 || t.Kind() == fields.KindPacked
}

// withPoint adds a fraction to the whole number that starts at text[from].
func withPoint(text []byte, from int) []byte {
	if bytes.ContainsAny(text[from:], `.en"`) {
		return text
	}
	return append(text, ".0"...)
}

func appendFloat(dst []byte, v float64) []byte {
	switch {
	case math.IsNaN(v):
		return append(dst, `"NaN"`...)
	case math.IsInf(v, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(v, -1):
		return append(dst, `"-Infinity"`...)
	}
	return withPoint(strconv.AppendFloat(dst, v, 'g', -1, 64), len(dst))
}

// stamp gives a struct's member a time, if it has that type and the game has left it out.
func stamp(t *fields.Type, v any, name string, now time.Time) {
	given, ok := v.(map[string]any)
	if !ok || given[name] != nil || now.IsZero() {
		return
	}

	for _, m := range t.Members() {
		if m.Name == name && m.Type.Kind() == fields.KindTime {
			given[name] = now.UTC().Format(time.RFC3339Nano)
		}
	}
}

// keepMembers fills in the members of a struct that the game has left out, from its present value.
func keepMembers(t *fields.Type, v, present any) {
	given, ok := v.(map[string]any)
	had, _ := present.(map[string]any)
	if !ok || t.Kind() != fields.KindStruct {
		return
	}

	for _, m := range t.Members() {
		if member, ok := given[m.Name]; ok {
			keepMembers(m.Type, member, had[m.Name])
		} else {
			given[m.Name] = had[m.Name]
		}
	}
}
