package sqldb

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/otpd/otpd/fields"
)

func TestShortcutsWriteTheSameJSON(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		for name, value := range map[string][]byte{
			"bool":   fields.AppendBool(nil, rapid.Bool().Draw(t, "bool")),
			"int64":  fields.AppendInt(nil, rapid.Int64().Draw(t, "int64")),
			"uint32": fields.AppendUint(nil, uint64(rapid.Uint32().Draw(t, "uint32"))),
			"uint64": fields.AppendUint(nil, rapid.Uint64().Draw(t, "uint64")),
			"string": fields.AppendString(nil, rapid.StringMatching(`a?["\\<>&\x00\n\x7f é]?`).Draw(t, "string")),
		} {
			typ, err := fields.ParseType(name)
			require.NoError(t, err)

			want, _, wantErr := appendAnyJSONScalar(nil, typ, value)
			got, _, err := appendJSONScalar(nil, typ, value)
			require.Equal(t, wantErr, err)
			require.Equal(t, string(want), string(got))
		}
	})
}
