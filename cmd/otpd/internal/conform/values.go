package conform

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// encode returns the encoding of a JSON value, whatever the declared limits of its type.
func encode(t *fields.Type, text json.RawMessage) ([]byte, error) {
	var v any
	if err := fields.ParseJSON(text, &v); err != nil {
		return nil, err
	}
	form := fields.JSON{Parse: encodeScalar, Strict: true}
	return form.ParseValue(nil, t.Bare(), v)
}

func encodeScalar(dst []byte, t *fields.Type, v any) ([]byte, error) {
	text := fmt.Sprint(v)
	switch t.Kind() {
	case fields.KindString:
		if _, ok := v.(string); !ok {
			return nil, fmt.Errorf("%s is not a string", text)
		}
		return fields.AppendString(dst, text), nil
	case fields.KindBytes:
		b, err := hex.DecodeString(strings.TrimPrefix(text, "0x"))
		return fields.AppendBin(dst, b), err
	case fields.KindID:
		id, err := do.ParseID(text)
		return fields.AppendBin(dst, id[:]), err
	case fields.KindDuration:
		n, err := strconv.ParseInt(text, 10, 64)
		return fields.AppendInt(dst, n), err
	case fields.KindTime:
		at, err := time.Parse(time.RFC3339Nano, text)
		if at.IsZero() {
			return fields.AppendInt(dst, 0), err
		}
		if !time.Unix(0, at.UnixNano()).Equal(at) {
			return nil, fmt.Errorf("%s: %w", text, fields.ErrRange)
		}
		return fields.AppendInt(dst, at.UnixNano()), nil
	case fields.KindFloat32:
		f, err := strconv.ParseFloat(text, 32)
		return fields.AppendFloat32(dst, float32(f)), err
	case fields.KindFloat64:
		f, err := strconv.ParseFloat(text, 64)
		if math.IsNaN(f) {
			f = math.Float64frombits(0x7ff8 << 48) // the usual quiet NaN: Go's own has another payload
		}
		return fields.AppendFloat64(dst, f), err
	}
	b, err := t.ParseText(text)
	return append(dst, b...), err
}

// canonical returns a text that is the same for all JSON forms of a value, and equal to Type.Text of its encoding.
func canonical(t *fields.Type, text json.RawMessage) string {
	b, err := encode(t, text)
	if err != nil {
		return fmt.Sprintf("%s (not a %s: %v)", text, t, err)
	}
	return t.Text(b)
}

// brief shortens a long value for a message.
func brief(text string) string {
	const most = 120
	if len(text) <= most {
		return text
	}
	return fmt.Sprintf("%s... (%d bytes)", strings.ToValidUTF8(text[:most], ""), len(text))
}
