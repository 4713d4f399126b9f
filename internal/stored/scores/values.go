package scores

import (
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

// rowOf numbers the values of all fields of a class.
func rowOf(all ...[]byte) fields.Map {
	pairs := make([]fields.Pair, len(all))
	for i, value := range all {
		pairs[i] = fields.Pair{Number: fields.Number(i), Value: value}
	}
	return fields.MapOf(pairs...)
}

func text(s string) []byte     { return fields.AppendString(nil, s) }
func idValue(id do.ID) []byte  { return fields.AppendBin(nil, id[:]) }
func signed(n int64) []byte    { return fields.AppendInt(nil, n) }
func unsigned(n uint64) []byte { return fields.AppendUint(nil, n) }

// values reads a row. The database has checked its values against the types of the class.
type values fields.Map

func (v values) get(n fields.Number) []byte {
	value, _ := fields.Map(v).Get(n)
	return value
}

func (v values) text(n fields.Number) string {
	b, _, _ := fields.ReadString(v.get(n))
	return string(b)
}

func (v values) id(n fields.Number) (id do.ID) {
	b, _, _ := fields.ReadBin(v.get(n))
	copy(id[:], b)
	return id
}

func (v values) signed(n fields.Number) int64 {
	x, _, _ := fields.ReadInt(v.get(n))
	return x
}

func (v values) unsigned(n fields.Number) uint64 {
	x, _, _ := fields.ReadUint(v.get(n))
	return x
}
