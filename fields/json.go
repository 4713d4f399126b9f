package fields

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// JSON turns encoded values into JSON and back: lists into arrays, maps and structs into objects. Who uses it says how values without
// parts look, since databases need another form than people.
type JSON struct {
	// Append appends the JSON of the value that b begins with.
	Append func(dst []byte, t *Type, b []byte) (out, rest []byte, err error)
	// Parse appends the encoding of a value of package encoding/json, with numbers as json.Number.
	Parse func(dst []byte, t *Type, v any) ([]byte, error)
	// Strict refuses members that a struct does not have.
	Strict bool
}

// ParseJSON parses one JSON value, with numbers as json.Number.
func ParseJSON(text []byte, v any) error {
	var wrong *json.SyntaxError
	if err := json.Unmarshal(text, new(json.RawMessage)); errors.As(err, &wrong) {
		return fmt.Errorf("no JSON at byte %d: %w", wrong.Offset, err)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	d.DisallowUnknownFields()
	return d.Decode(v)
}

// AppendValue appends the JSON of the value that b begins with.
func (j *JSON) AppendValue(dst []byte, t *Type, b []byte) (out, rest []byte, err error) {
	n := 0
	end := byte(']')
	switch t.kind {
	case KindArray, KindSlice:
		n, rest, err = ReadArrayHeader(b)
		dst = append(dst, '[')
	case KindMap:
		n, rest, err = ReadMapHeader(b)
		dst, end = append(dst, '{'), '}'
	case KindStruct:
		return j.appendStruct(dst, t, b)
	default:
		return j.Append(dst, t, b)
	}
	for i := 0; i < n && err == nil; i++ {
		if i > 0 {
			dst = append(dst, ',')
		}
		if t.kind == KindMap {
			if dst, rest, err = j.Append(dst, t.key, rest); err != nil {
				break
			}
			dst = append(dst, ':')
		}
		dst, rest, err = j.AppendValue(dst, t.elem, rest)
	}
	return append(dst, end), rest, err
}

func (j *JSON) appendStruct(dst []byte, t *Type, b []byte) (out, rest []byte, err error) {
	var packed []byte
	if t.binLen > 0 {
		if packed, rest, err = ReadBin(b); err == nil && len(packed) != t.binLen {
			err = ErrLength
		}
	} else {
		_, rest, err = ReadArrayHeader(b)
	}
	dst = append(dst, '{')
	for i, m := range t.members {
		if err != nil {
			return nil, nil, err
		}
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(append(append(dst, '"'), m.Name...), '"', ':') // an identifier needs no escapes
		if t.binLen == 0 {
			dst, rest, err = j.AppendValue(dst, m.Type, rest)
			continue
		}
		dst, _, err = j.Append(dst, m.Type, AppendInt(nil, littleEndian(packed, m.Type.as)))
		packed = packed[m.Type.as.size():]
	}
	return append(dst, '}'), rest, err
}

// ParseValue appends the encoding of a value of package encoding/json. Limits are not checked.
func (j *JSON) ParseValue(dst []byte, t *Type, v any) (out []byte, err error) {
	switch t.kind {
	case KindArray, KindSlice:
		list, ok := v.([]any)
		if !ok {
			return nil, fmt.Errorf("an array expected for %s", t)
		}
		dst = AppendArrayHeader(dst, len(list))
		for i, v := range list {
			if dst, err = j.ParseValue(dst, t.elem, v); err != nil {
				return nil, fmt.Errorf("[%d]: %w", i, err)
			}
		}
		return dst, nil
	case KindMap, KindStruct:
		object, ok := v.(map[string]any)
		if !ok {
			return nil, fmt.Errorf("an object expected for %s", t)
		}
		if t.kind == KindStruct {
			return j.parseStruct(dst, t, object)
		}
		dst = AppendMapHeader(dst, len(object))
		for _, key := range slices.Sorted(maps.Keys(object)) {
			if dst, err = j.ParseValue(AppendString(dst, key), t.elem, object[key]); err != nil {
				return nil, fmt.Errorf("%q: %w", key, err)
			}
		}
		return dst, nil
	}
	return j.Parse(dst, t, v)
}

// parseStruct uses the zero value for members that the object lacks.
func (j *JSON) parseStruct(dst []byte, t *Type, object map[string]any) (out []byte, err error) {
	if t.binLen > 0 {
		dst = AppendBinHeader(dst, t.binLen)
	} else {
		dst = AppendArrayHeader(dst, len(t.members))
	}
	found := 0
	for _, m := range t.members {
		encoded := m.Type.Zero()
		if v, ok := object[m.Name]; ok {
			found++
			if encoded, err = j.ParseValue(nil, m.Type, v); err == nil && t.binLen > 0 {
				err = m.Type.Check(encoded)
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", m.Name, err)
			}
		}
		if t.binLen == 0 {
			dst = append(dst, encoded...)
			continue
		}
		n, _, _ := ReadInt(encoded) // it was checked
		dst = appendLittleEndian(dst, n, m.Type.as)
	}
	if j.Strict && found < len(object) {
		names := make([]string, len(t.members))
		for i, m := range t.members {
			names[i] = m.Name
		}
		for _, name := range slices.Sorted(maps.Keys(object)) {
			if !slices.Contains(names, name) {
				return nil, fmt.Errorf("no member %q: there are %s", name, strings.Join(names, ", "))
			}
		}
	}
	return dst, nil
}
