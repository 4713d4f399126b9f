package do_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/fields"
)

func TestFieldHasKeywordsOfAnyAge(t *testing.T) {
	type Till struct {
		do.Object
		Gold int32 `do:"required,db,ledger,save=10s"`
	}
	r := do.NewRegistry()
	require.NoError(t, r.Class(Till{}))
	parsed, err := do.ParseSchema(r.Schema().Text())
	require.NoError(t, err)

	for _, schema := range []*do.Schema{r.Schema(), parsed} {
		gold := schema.Class("Till").FieldByName("Gold")
		require.True(t, gold.Has(fields.Required|fields.DB))
		require.True(t, gold.Has(fields.Ledger))
		require.False(t, gold.Has(fields.DB|fields.Latest))
		require.False(t, gold.Has(fields.Ledger|fields.Chat))

		var found []string
		for name := range strings.FieldsSeq(fields.KnownWords().String()) {
			if gold.Has(fields.WordOf(name)) {
				found = append(found, name)
			}
		}
		require.Equal(t, []string{"required", "db", "ledger"}, found)
	}
}
