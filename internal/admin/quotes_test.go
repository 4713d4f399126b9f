package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
)

func TestTheEndOfASessionDoesNotQuoteItsValue(t *testing.T) {
	value := fields.AppendString(fields.AppendString(fields.AppendMapHeader(nil, 1), `"]hush\`), "no array")
	for _, value := range [][]byte{value, fields.AppendString(fields.AppendString(fields.AppendMapHeader(nil, 1), "hush"), "no array")} {
		text := sampleSchema(t).Class("Sample").FieldByName("Tags").Type.Bare().Check(value).Error()
		require.Contains(t, text, "hush")
		for n := range len(text) + 1 {
			require.NotContains(t, withoutKeys(text[:n]), "hush")
		}
		require.Contains(t, withoutKeys(text), "[...]: ")
	}
}
