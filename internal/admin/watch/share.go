package watch

import (
	"strconv"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// Share returns a function that says how much one row adds to the sum. value returns the row's value of a field.
func (s *Sum) Share(schema *do.Schema) (func(class *do.Class, value func(*do.Field) []byte) float64, error) {
	addends, err := s.addends(schema)
	if err != nil {
		return nil, err
	}

	return func(class *do.Class, value func(*do.Field) []byte) (share float64) {
		for _, a := range addends {
			switch {
			case a.Class.Name() != class.Name():
			case a.Field == nil:
				share++
			default:
				share += summand(a.Field.Type, value(a.Field), a.Key)
			}
		}
		return share
	}, nil
}

// summand returns a number, or the entry of a map. Anything else counts as 0.
func summand(t *fields.Type, value []byte, key string) float64 {
	if value != nil && t.Numeric() {
		n, _ := strconv.ParseFloat(t.Text(value), 64)
		return n
	}
	if t.Kind() != fields.KindMap {
		return 0
	}

	entries, rest, _ := fields.ReadMapHeader(value)
	for range entries {
		name, entry, _ := fields.ReadString(rest)
		size, _ := fields.Skip(entry)
		if string(name) == key {
			return summand(t.Elem(), entry[:size], "")
		}
		rest = entry[size:]
	}
	return 0
}
