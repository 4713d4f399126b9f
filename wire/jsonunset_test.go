package wire

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
)

func TestJSONShowsAnUnsetFieldAsNull(t *testing.T) {
	j, _, other := jsonWorld(t)
	x, none := j.Schema.Class("Avatar").FieldByName("X").Number, fields.AppendNil(nil)
	want := `{"method":"Updates","message":{"do":"` + other.String() + `","fields":{"X":null}}}`

	for _, frame := range [][]byte{AppendClientUpdate(nil, 8, x, none), AppendClientLatest(nil, 8, 1, x, none)} {
		require.JSONEq(t, want, string(j.Append(nil, frameOf(t, frame))))
	}
}
