package sqldb

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/otpd/otpd/database"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/stored/storedvalue"
)

// scalar decodes the value of a type without parts as bool, int64, uint64, float32, float64, string, []byte, time.Time or
// uuid.UUID. Packed floats are in their own unit. b has been checked.
func scalar(t *fields.Type, b []byte) (v any, rest []byte, err error) {
	switch t.Kind() {
	case fields.KindBool:
		return generic(fields.ReadBool(b))
	case fields.KindUint64:
		return generic(fields.ReadUint(b))
	case fields.KindFloat32:
		f, rest, err := fields.ReadFloat32(b)
		return f + 0, rest, err // +0 makes a negative zero positive
	case fields.KindFloat64:
		f, rest, err := fields.ReadFloat64(b)
		return f + 0, rest, err
	case fields.KindString:
		s, rest, err := fields.ReadString(b)
		if err == nil && strings.IndexByte(string(s), 0) >= 0 {
			err = fmt.Errorf("%w: a NUL character", database.ErrValue)
		}
		return string(s), rest, err
	case fields.KindBytes:
		return generic(fields.ReadBin(b))
	case fields.KindID:
		v, rest, err := fields.ReadBin(b)
		if err != nil || len(v) != len(uuid.UUID{}) {
			return nil, nil, fmt.Errorf("%w: an id of %d bytes", database.ErrValue, len(v))
		}
		return uuid.UUID(v), rest, nil
	case fields.KindTime:
		n, rest, err := fields.ReadInt(b)
		return time.Unix(0, n).UTC(), rest, err
	case fields.KindPacked:
		n, rest, err := fields.ReadInt(b)
		return unpack(t, n), rest, err
	}
	return generic(fields.ReadInt(b))
}

func generic[T any](v T, rest []byte, err error) (any, []byte, error) { return v, rest, err }

// unpack returns a packed float in its own unit.
func unpack(t *fields.Type, n int64) float64 {
	_, _, scale, _ := t.Packing()
	return float64(n) / scale
}

// pack is the inverse of unpack. It finds the same int, because no packed int has more than 32 bits.
func pack(t *fields.Type, f float64) (int64, error) {
	_, _, scale, _ := t.Packing()
	n := math.Round(f * scale)
	if math.IsNaN(n) || math.Abs(n) > math.MaxUint32 {
		return 0, fmt.Errorf("%w: %v does not fit %s", database.ErrValue, f, t)
	}
	return int64(n), nil
}

// appendScalar appends the encoding of a database value of a type without parts. The driver chooses its Go type. Constraints are
// checked later.
func appendScalar(dst []byte, t *fields.Type, v any) ([]byte, error) {
	switch t.Kind() {
	case fields.KindBool:
		switch v := v.(type) {
		case bool:
			return fields.AppendBool(dst, v), nil
		case int64:
			return fields.AppendBool(dst, v != 0), nil
		}
	case fields.KindUint64:
		if u, ok := asUint(v); ok {
			return fields.AppendUint(dst, u), nil
		}
	case fields.KindFloat32:
		if f, ok := asFloat(v); ok {
			return fields.AppendFloat32(dst, storedvalue.Float(float32(f))), nil
		}
	case fields.KindFloat64:
		if f, ok := asFloat(v); ok {
			return fields.AppendFloat64(dst, storedvalue.Float(f)), nil
		}
	case fields.KindPacked:
		if f, ok := asFloat(v); ok {
			n, err := pack(t, f)
			return fields.AppendInt(dst, n), err
		}
	case fields.KindString:
		if s, ok := v.(string); ok {
			return fields.AppendString(dst, s), nil
		}
	case fields.KindBytes:
		if b, ok := asBytes(v); ok {
			return fields.AppendBin(dst, b), nil
		}
	case fields.KindID:
		if id, ok := asUUID(v); ok {
			return fields.AppendBin(dst, id[:]), nil
		}
	case fields.KindTime:
		if at, ok := asTime(v); ok {
			return fields.AppendInt(dst, at.UnixNano()), nil
		}
	default:
		if n, ok := asInt(v); ok {
			return fields.AppendInt(dst, n), nil
		}
	}
	return nil, fmt.Errorf("%w: a %T cannot be %s", database.ErrValue, v, t)
}

func asInt(v any) (int64, bool) {
	switch v := v.(type) {
	case int64:
		return v, true
	case int32:
		return int64(v), true
	case int16:
		return int64(v), true
	case json.Number:
		n, err := strconv.ParseInt(string(v), 10, 64)
		return n, err == nil
	}
	return 0, false
}

func asUint(v any) (uint64, bool) {
	switch v := v.(type) {
	case uint64:
		return v, true
	case int64:
		return uint64(v), v >= 0
	case string:
		n, err := strconv.ParseUint(v, 10, 64)
		return n, err == nil
	case json.Number:
		n, err := strconv.ParseUint(string(v), 10, 64)
		return n, err == nil
	case pgtype.Numeric:
		return numericUint(v)
	}
	return 0, false
}

// numericUint reads a numeric as an unsigned integer, if it is one.
func numericUint(v pgtype.Numeric) (uint64, bool) {
	if !v.Valid || v.NaN || v.InfinityModifier != pgtype.Finite || v.Exp < 0 || v.Exp > 20 {
		return 0, false
	}
	n := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(v.Exp)), nil)
	n.Mul(n, v.Int)
	return n.Uint64(), n.IsUint64()
}

func asFloat(v any) (float64, bool) {
	switch v := v.(type) {
	case float64:
		return v, true
	case float32:
		return float64(v), true
	case int64:
		return float64(v), true
	case string: // NaN, Infinity, -Infinity
		f, err := strconv.ParseFloat(v, 64)
		return f, err == nil
	case json.Number:
		f, err := strconv.ParseFloat(string(v), 64)
		return f, err == nil
	}
	return 0, false
}

func asBytes(v any) ([]byte, bool) {
	switch v := v.(type) {
	case []byte:
		return v, true
	case string: // hex, in JSON
		b, err := hex.DecodeString(v)
		return b, err == nil
	}
	return nil, false
}

func asUUID(v any) (uuid.UUID, bool) {
	switch v := v.(type) {
	case uuid.UUID:
		return v, true
	case [16]byte:
		return v, true
	case string:
		id, err := uuid.Parse(v)
		return id, err == nil
	}
	return uuid.UUID{}, false
}

func asTime(v any) (time.Time, bool) {
	switch v := v.(type) {
	case time.Time:
		return v, inNanoRange(v)
	case string:
		at, err := time.Parse(time.RFC3339Nano, v)
		return at, err == nil && inNanoRange(at)
	}
	return time.Time{}, false
}

// inNanoRange reports whether unix nanoseconds in an int64 can represent the time.
func inNanoRange(at time.Time) bool {
	return !at.Before(time.Unix(0, math.MinInt64)) && !at.After(time.Unix(0, math.MaxInt64))
}

// storedJSON is how columns have values with parts.
var storedJSON = fields.JSON{Append: appendJSONScalar, Parse: appendScalar}

// jsonOf returns the JSON text of an encoded value.
func jsonOf(t *fields.Type, b []byte) (string, error) {
	dst, _, err := storedJSON.AppendValue(make([]byte, 0, 2*len(b)), t, b)
	return string(dst), err
}

// appendJSONScalar is appendAnyJSONScalar with shortcuts, because an inventory is hundreds of short keys and counts.
func appendJSONScalar(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
	switch k := t.Kind(); {
	case k == fields.KindString:
		if text, rest, ok := readPlainText(b); ok {
			return append(append(append(dst, '"'), text...), '"'), rest, nil
		}
	case k >= fields.KindInt8 && k <= fields.KindUint32:
		n, rest, err := fields.ReadInt(b)
		return strconv.AppendInt(dst, n, 10), rest, err
	case k == fields.KindUint64:
		n, rest, err := fields.ReadUint(b)
		return strconv.AppendUint(dst, n, 10), rest, err
	case k == fields.KindBool:
		is, rest, err := fields.ReadBool(b)
		return strconv.AppendBool(dst, is), rest, err
	}
	return appendAnyJSONScalar(dst, t, b)
}

func appendAnyJSONScalar(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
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

// plainBytes says which bytes of a string package json always writes as they are.
var plainBytes = func() (plain [256]bool) {
	for c := ' '; c <= '~'; c++ {
		plain[c] = !strings.ContainsRune(`"\<>&`, c)
	}
	return plain
}()

// readPlainText reads a string that needs no escapes. Such a string is valid UTF-8, so a short one is read only once.
func readPlainText(b []byte) (text, rest []byte, ok bool) {
	const fixStr, lengthBits = 0xa0, 0x1f // in msgpack
	if len(b) > 0 && b[0]&^lengthBits == fixStr && int(b[0]&lengthBits) < len(b) {
		end := 1 + int(b[0]&lengthBits)
		return b[1:end], b[end:], plainText(b[1:end])
	}

	text, rest, err := fields.ReadString(b)
	return text, rest, err == nil && plainText(text)
}

func plainText(text []byte) bool {
	for _, c := range text {
		if !plainBytes[c] {
			return false
		}
	}
	return true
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
