package sqldb

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/google/uuid"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
)

// storedJSON is how columns have values with parts.
var storedJSON = fields.JSON{Append: appendJSONScalar, Parse: appendScalar}

// jsonOf returns the JSON text of an encoded value.
func jsonOf(t *fields.Type, b []byte) (string, error) {
	dst, _, err := storedJSON.AppendValue(make([]byte, 0, 2*len(b)), t, b)
	return string(dst), err
}

func appendJSONScalar(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
	// An inventory is hundreds of short keys and counts.
	if k := t.Kind(); k >= fields.KindInt8 && k <= fields.KindInt64 {
		n, rest, err := fields.ReadInt(b)
		return strconv.AppendInt(dst, n, 10), rest, err
	} else if text, rest, err := fields.ReadString(b); k == fields.KindString && err == nil && !slices.ContainsFunc(text, escaped) {
		return append(append(append(dst, '"'), text...), '"'), rest, nil
	}
	v, rest, err := scalar(t, b)
	if err != nil {
		return nil, nil, err
	}
	switch v := wholeMicros(v).(type) {
	case float32:
		return appendJSONFloat(dst, float64(v), 32), rest, nil
	case float64:
		return appendJSONFloat(dst, v, 64), rest, nil
	case []byte:
		return append(hex.AppendEncode(append(dst, '"'), v), '"'), rest, nil
	case time.Time:
		return append(v.AppendFormat(append(dst, '"'), time.RFC3339Nano), '"'), rest, nil
	case uuid.UUID:
		return append(append(append(dst, '"'), v.String()...), '"'), rest, nil
	default:
		text, err := json.Marshal(v)
		return append(dst, text...), rest, err
	}
}

// escaped reports whether package json may write a byte of a string in another way.
func escaped(c byte) bool {
	return c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&'
}

func appendJSONFloat(dst []byte, f float64, bits int) []byte {
	switch {
	case math.IsNaN(f):
		return append(dst, `"NaN"`...)
	case math.IsInf(f, 1):
		return append(dst, `"Infinity"`...)
	case math.IsInf(f, -1):
		return append(dst, `"-Infinity"`...)
	}
	return strconv.AppendFloat(dst, f, 'g', -1, bits)
}

// parseJSON returns the encoding of a JSON text, which may have been edited by a person.
func parseJSON(t *fields.Type, text string) ([]byte, error) {
	var v any
	if err := fields.ParseJSON([]byte(text), &v); err != nil {
		return nil, fmt.Errorf("%w: %w", database.ErrValue, err)
	}
	return storedJSON.ParseValue(nil, t, v)
}
