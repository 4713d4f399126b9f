package argtext

import (
	"bytes"
	"encoding/json"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

// Typed returns the stored text of an argument that is encoded as the value of a field, for a sender without Go types.
func Typed(t *fields.Type, value []byte) (string, error) {
	form := fields.JSON{Append: appendTyped}
	text, _, err := form.AppendValue(nil, t, value)
	if err != nil {
		return "", err
	}
	return string(Join(text, nil)), nil
}

// appendTyped appends a value without parts. The typed form has it as clients do, except for bytes and large integers.
func appendTyped(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
	n, err := fields.Skip(b)
	if err != nil {
		return nil, nil, err
	}

	text := wire.AppendValueJSON(nil, t, b[:n])
	switch t.Kind() {
	case fields.KindInt64, fields.KindUint64, fields.KindDuration:
		text = bytes.Trim(text, `"`)
	case fields.KindBytes:
		raw, _, _ := fields.ReadBin(b) // Skip has read it
		text, err = json.Marshal(raw)
	}
	return append(dst, text...), b[n:], err
}
