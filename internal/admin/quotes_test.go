package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/fields"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/wire"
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

func TestAPanicIsShownToDevelopersUnlessItsFieldIsSecret(t *testing.T) {
	h := &wire.Health{Panicked: []wire.Incident{
		{Class: "Auth", Handler: "OnSignIn", Text: "hush"}, {Class: "Sample", Handler: "OnPin", Text: "hush"}, {Class: "Sample", Handler: "OnBuy", Text: "no rope"},
	}}
	texts := func(role api.Role) (all []string) {
		for _, p := range reportOf(h, role, sampleSchema(t)).Faults {
			all = append(all, p.Error)
		}
		return all
	}
	const hidden = "the details are hidden, because the field is secret"
	require.Equal(t, []string{"no rope", hidden, hidden}, texts(api.RoleDeveloper))
	require.Equal(t, []string{"", "", ""}, texts(api.RoleModerator))
}
