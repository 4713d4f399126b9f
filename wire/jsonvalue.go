package wire

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// plainJSON is how JSON clients have values: numbers and bools as such, and the rest as text. An int from 2^53 on is text, too, because
// JavaScript has no such number. Both forms are read.
var plainJSON = fields.JSON{Append: appendPlain, Parse: parsePlain, Strict: true}

// exact is below where a float64 has all ints.
const exact = 1 << 53

func appendPlain(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
	n, err := fields.Skip(b)
	if err != nil {
		return nil, nil, err
	}
	v, rest, kind := b[:n], b[n:], t.Kind()
	if kind == fields.KindDuration {
		t, kind = intJSON, fields.KindInt64 // nanoseconds
	}
	text := t.Text(v)
	switch kind {
	case fields.KindString:
		s, _, _ := fields.ReadString(v)
		text = string(s)
	case fields.KindID:
		var id do.ID
		s, _, _ := fields.ReadBin(v)
		copy(id[:], s)
		text = id.String()
	case fields.KindInt64, fields.KindUint64:
		if f, _ := strconv.ParseFloat(text, 64); math.Abs(f) < exact {
			return append(dst, text...), rest, nil
		}
	default:
		if json.Valid([]byte(text)) {
			return append(dst, text...), rest, nil
		}
		text = strings.TrimPrefix(strings.Replace(text, "Inf", "Infinity", 1), "+")
	}
	return appendMarshaled(dst, text), rest, nil
}

func parsePlain(dst []byte, t *fields.Type, v any) ([]byte, error) {
	text, isText := v.(string)
	switch v.(type) {
	case []any, map[string]any, nil:
		return nil, fmt.Errorf("a value expected for %s", t)
	case json.Number, bool:
		text = fmt.Sprint(v)
	}
	switch t.Kind() {
	case fields.KindString:
		if !isText {
			return nil, fmt.Errorf("%s is no text", text)
		}
		return fields.AppendString(dst, text), nil
	case fields.KindID:
		id, err := do.ParseID(text)
		return fields.AppendBin(dst, id[:]), err
	case fields.KindDuration:
		t = intJSON // nanoseconds
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && strings.ContainsAny(text, ".eE") && f == math.Trunc(f) && math.Abs(f) < exact {
		text = strconv.FormatInt(int64(f), 10) // many languages write 15.0 for 15
	}
	encoded, err := t.ParseText(text)
	return append(dst, encoded...), errors.Unwrap(err)
}

var (
	textJSON = plainType("")
	intJSON  = plainType(int64(0))
)

// plainType returns the type of a member of a frame that is a number, a string, a bool, bytes, or a list of numbers.
func plainType(member any) *fields.Type {
	of := reflect.TypeOf(member)
	name := of.Kind().String()
	if of.Kind() == reflect.Slice {
		if name = "[]" + of.Elem().Kind().String(); name == "[]uint8" {
			name = "bytes"
		}
	}
	t, err := fields.ParseType(name)
	if err != nil {
		panic(err) // a member that JSON cannot have yet: a test finds it
	}
	return t
}

// AppendValueJSON appends an encoded value of t as JSON clients get it, or null if it is none.
func AppendValueJSON(dst []byte, t *fields.Type, value []byte) []byte {
	if t.Bare().Check(value) != nil {
		return append(dst, "null"...)
	}
	dst, _, _ = plainJSON.AppendValue(dst, t, value) // it was checked
	return dst
}

// AppendFieldJSON is AppendValueJSON for the value or argument of a field. That of a molecular is an object of its parts.
func AppendFieldJSON(dst []byte, f *do.Field, value []byte) []byte {
	if f.Kind != do.FieldMolecular {
		return AppendValueJSON(dst, f.Type, value)
	}
	if f.CheckForm(value) != nil {
		return append(dst, "null"...)
	}
	sep := byte('{')
	_ = f.Split(value, func(part *do.Field, v []byte) { // it was checked
		dst = append(strconv.AppendQuote(append(dst, sep), part.Name), ':')
		dst, sep = AppendValueJSON(dst, part.Type, v), ','
	})
	return append(dst, '}')
}

// ParseFieldJSON returns the encoding of a value that a client gives to a field, and checks its constraints. v is a result of
// fields.ParseJSON; nil is the zero value of the type.
func ParseFieldJSON(f *do.Field, v any) (value []byte, err error) {
	if f.Kind != do.FieldMolecular {
		value, err = parseJSON(f.Type, v)
	} else {
		parts, _ := v.(map[string]any)
		value = fields.AppendArrayHeader(nil, len(f.Parts))
		for _, p := range f.Parts {
			one, ok := parts[p.Name]
			if !ok {
				return nil, fmt.Errorf("%s: part %s is missing", f.Name, p.Name)
			}
			var encoded []byte
			if encoded, err = parseJSON(p.Type, one); err != nil {
				break
			}
			value = append(value, encoded...)
		}
	}
	if err == nil {
		err = f.Check(value)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Name, err)
	}
	return value, nil
}

func parseJSON(t *fields.Type, v any) ([]byte, error) {
	if v == nil {
		return t.Zero(), nil
	}
	return plainJSON.ParseValue(nil, t, v)
}
