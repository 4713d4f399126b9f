package sheet

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/when"
)

// listSeparator stands between the elements of a list in a cell.
const listSeparator = "|"

// isBlank reports whether a character is a space, or one of the invisible ones that come along when text is pasted.
func isBlank(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' }

func trim(cell string) string { return strings.TrimFunc(cell, isBlank) }

// parseCell returns the encoded value of a trimmed cell. Its error completes a sentence about the cell.
func (t notation) parseCell(c *Column, cell string) (value []byte, err error) {
	switch {
	case cell == "" && c.Default != nil:
		return c.Default, nil
	case cell == "" && !hasEmptyValue(c.Type):
		return nil, errors.New("is empty")
	case cell == "":
		value = c.Type.Bare().Zero()
	case isPlainList(c.Type) && !strings.HasPrefix(cell, "["):
		value, err = t.parseList(c.Type.Elem(), cell)
	case hasParts(c.Type):
		value, err = parseJSON(c.Type, cell)
	default:
		value, err = t.parseScalar(c.Type, cell)
	}
	if err != nil {
		return nil, err
	}

	if err := c.Type.Check(value); err != nil {
		return nil, outOfLimits(c.Type, err)
	}
	return value, nil
}

// hasEmptyValue reports whether an empty cell stands for a value. A forgotten price must not become 0.
func hasEmptyValue(t *fields.Type) bool {
	switch t.Kind() {
	case fields.KindString, fields.KindBool, fields.KindTime, fields.KindSlice, fields.KindMap, fields.KindBytes:
		return true
	default:
		return false
	}
}

// outOfLimits says in a designer's words which limit a value breaks.
func outOfLimits(t *fields.Type, err error) error {
	switch lo, hi := t.Range(); {
	case hasParts(t):
	case errors.Is(err, fields.ErrOneOf):
		return fmt.Errorf("is none of %s", strings.Join(t.OneOf(), ", "))
	case errors.Is(err, fields.ErrPattern):
		return fmt.Errorf("does not match the pattern %s", t.Pattern())
	case errors.Is(err, fields.ErrLength):
		least, most := t.Lengths()
		if most == fields.MaxValueLen {
			return fmt.Errorf("is too short: it needs %d or more bytes", least)
		}
		return fmt.Errorf("has the wrong length: it needs %d to %d bytes", least, most)
	case lo != "" && hi != "":
		return fmt.Errorf("is not from %s to %s", lo, hi)
	case lo != "":
		return fmt.Errorf("is less than %s", lo)
	case hi != "":
		return fmt.Errorf("is more than %s", hi)
	}
	return fmt.Errorf("does not fit: %w", err)
}

func (t notation) parseList(elem *fields.Type, cell string) ([]byte, error) {
	parts := strings.Split(cell, listSeparator)
	list := fields.AppendArrayHeader(nil, len(parts))
	for _, part := range parts {
		if part = trim(part); part == "" {
			return nil, errors.New("has an empty element")
		}

		value, err := t.parseScalar(elem, part)
		if err != nil {
			return nil, fmt.Errorf("has %.40q, which %w; %s separates elements", part, err, listSeparator)
		}
		list = append(list, value...)
	}
	return list, nil
}

// parseScalar encodes a value without parts. It does not check the limits of the tag.
func (t notation) parseScalar(typ *fields.Type, text string) ([]byte, error) {
	switch kind := typ.Kind(); {
	case kind == fields.KindString:
		return fields.AppendString(nil, spelledAsAllowed(typ, text)), checkText(text)
	case kind == fields.KindBool:
		return parseBool(text)
	case kind == fields.KindDuration:
		d, err := when.Duration(text)
		if err != nil {
			return nil, errors.New("is not a duration such as 90s, 1h30m or 7d")
		}
		return fields.AppendInt(nil, int64(d)), nil
	case kind == fields.KindTime:
		value, err := typ.ParseText(strings.Replace(text, " ", "T", 1))
		if err != nil {
			return nil, errors.New("is not a time with its zone, such as 2027-01-15T18:00:00+01:00")
		}
		return value, nil
	case typ.Numeric():
		return t.parseNumber(typ, text)
	}

	value, err := typ.Bare().ParseText(text)
	if err != nil {
		return nil, fmt.Errorf("is no value of the type %s", typ.Kind())
	}
	return value, nil
}

func (t notation) parseNumber(typ *fields.Type, text string) ([]byte, error) {
	plain, err := t.plain(text, isInteger(typ))
	if err != nil {
		return nil, err
	}

	value, err := typ.Bare().ParseText(plain)
	if err != nil {
		return nil, fmt.Errorf("is outside of what the type %s can hold", typ.Bare())
	}
	return value, nil
}

// formulaErrors are what spreadsheets save for a formula that has failed.
var formulaErrors = []string{"#REF!", "#N/A", "#VALUE!", "#DIV/0!", "#NAME?", "#NUM!", "#NULL!", "#SPILL!", "#ERROR!"}

func checkText(text string) error {
	isControl := func(r rune) bool { return unicode.IsControl(r) && !unicode.IsSpace(r) }

	switch {
	case slices.Contains(formulaErrors, text):
		return errors.New("is the error of a formula")
	case strings.ContainsFunc(text, isControl):
		return errors.New("has a control character")
	}
	return nil
}

// spelledAsAllowed returns the one value of oneof= that differs from text only in case, or else text.
func spelledAsAllowed(t *fields.Type, text string) string {
	var similar []string
	for _, allowed := range t.OneOf() {
		if strings.EqualFold(allowed, text) {
			similar = append(similar, allowed)
		}
	}

	if len(similar) == 1 {
		return similar[0]
	}
	return text
}

func parseBool(text string) ([]byte, error) {
	switch strings.ToLower(text) {
	case "true", "yes", "1":
		return fields.AppendBool(nil, true), nil
	case "false", "no", "0":
		return fields.AppendBool(nil, false), nil
	}
	return nil, errors.New("is none of true, false, yes, no, 1 and 0")
}

// jsonValues converts the values that have parts. Within them, a value looks as it does in a cell of its own.
var jsonValues = fields.JSON{
	Strict: true,
	Parse: func(dst []byte, t *fields.Type, v any) ([]byte, error) {
		text := fmt.Sprint(v)
		switch v.(type) {
		case string, json.Number, bool:
		default:
			return nil, fmt.Errorf("a %s expected", t.Kind())
		}
		if text == "" && hasEmptyValue(t) {
			return append(dst, t.Bare().Zero()...), nil
		}

		_, isNumber := v.(json.Number)
		value, err := notation{exact: isNumber}.parseScalar(t, text)
		if err != nil {
			return nil, fmt.Errorf("%.40q %w", text, err)
		}
		return append(dst, value...), nil
	},
	Append: func(dst []byte, t *fields.Type, b []byte) (out, rest []byte, err error) {
		n, err := fields.Skip(b)
		if err != nil {
			return nil, nil, err
		}

		text := scalarText(t, b[:n])
		if t.Numeric() || t.Kind() == fields.KindBool {
			return append(dst, text...), b[n:], nil
		}
		return appendQuoted(dst, text), b[n:], nil
	},
}

func parseJSON(t *fields.Type, cell string) ([]byte, error) {
	var v any
	if err := fields.ParseJSON([]byte(cell), &v); err != nil {
		return nil, fmt.Errorf("is not the JSON of %s: %w", t.Bare(), err)
	}

	value, err := jsonValues.ParseValue(nil, t, v)
	if err != nil {
		return nil, fmt.Errorf("does not fit: %w", err)
	}
	return value, nil
}

// Text returns the cell for an encoded value of the column.
func (c *Column) Text(value []byte) string {
	if !hasParts(c.Type) {
		return scalarText(c.Type, value)
	}

	// An empty cell would stand for the default.
	if list, ok := listText(c.Type, value); ok && (list != "" || c.Default == nil) {
		return list
	}
	text, _, _ := jsonValues.AppendValue(nil, c.Type, value) // the value was checked
	return string(text)
}

// listText returns the elements of a list with separators between them, if parseCell would read them back.
func listText(t *fields.Type, value []byte) (_ string, ok bool) {
	if !isPlainList(t) {
		return "", false
	}

	var parts []string
	for element := range elements(value) {
		part := scalarText(t.Elem(), element)
		if part == "" || part != trim(part) || strings.ContainsAny(part, listSeparator+"[\r") {
			return "", false
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, listSeparator), true
}

func scalarText(t *fields.Type, value []byte) string {
	switch t.Kind() {
	case fields.KindString:
		text, _, _ := fields.ReadString(value) // the value was checked
		return string(text)
	case fields.KindDuration:
		d, _, _ := fields.ReadInt(value)
		return when.Format(time.Duration(d))
	case fields.KindTime:
		if at, _, _ := fields.ReadInt(value); at == 0 {
			return ""
		}
	default:
	}
	return t.Text(value)
}
