package stateserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/wire"
)

func TestCreateRefusesValuesThatCannotBeKept(t *testing.T) {
	schema, err := do.ParseSchema([]byte(`
		dclass Toon { int8(0-9) Hat ram; int8(0-9) Coat ram; Dress : Hat, Coat; };
		dclass Sign /*3 persistent */ { string(0-8) Text ram db; int8(0-9) Best db; };`))
	require.NoError(t, err)
	toon, sign := schema.Class("Toon"), schema.Class("Sign")
	dress := fields.AppendInt(fields.AppendInt(fields.AppendArrayHeader(nil, 2), 1), 10)
	one := func(c *do.Class, name string, v []byte) fields.Map {
		return fields.MapOf(fields.Pair{Number: c.FieldByName(name).Number, Value: v})
	}
	for _, c := range []struct {
		class      *do.Class
		values     fields.Map
		noDatabase bool
		code       wire.Code
		text       string
	}{
		{toon, one(toon, "Dress", dress), false, wire.CodeConstraint, "Dress: "},
		{toon, append(one(toon, "Hat", fields.AppendInt(nil, 1)), 0), false, wire.CodeMalformed, fields.ErrTrailing.Error()},
		{sign, one(sign, "Text", fields.AppendString(nil, "a\x00b")), false, wire.CodeValue, "Text: the database cannot store its value"},
		{sign, one(sign, "Best", fields.AppendInt(nil, 10)), false, wire.CodeValue, "Best: the database cannot store its value"},
		{sign, fields.EmptyMap(), true, wire.CodeNotDB, "there is no database for a persistent object"},
	} {
		s := started(t, Config{Instance: do.WellKnown(1), Partitions: []do.Partition{1}, Epoch: 1, Schema: schema, NoDatabase: c.noDatabase})
		refusals := bodiesOf[*wire.Failed](step(t, s, &wire.Create{Context: 1, DO: do.NewID(1, 1, 1), Class: c.class.Number(), Fields: c.values}))
		require.Len(t, refusals, 1, c.text)
		require.Equal(t, c.code, refusals[0].Code, c.text)
		require.Contains(t, refusals[0].Text, c.text)
		require.Zero(t, s.Counters().Objects)
	}
}
