package history

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/internal/operator/api"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

type Sample struct {
	do.Object
	Pin string                `do:"required,broadcast,secret"`
	Buy do.Call[string, bool] `do:"clsend"`
}

func TestAPanicIsShownToDevelopersUnlessItsFieldIsSecret(t *testing.T) {
	r := do.NewRegistry()
	require.NoError(t, r.Class(Sample{}))
	require.NoError(t, auth.Register(r))

	h := &wire.Health{Panicked: []wire.Incident{
		{Class: "Auth", Handler: "OnSignIn", Text: "hush"},
		{Class: "Sample", Handler: "OnPin", Text: "hush"},
		{Class: "Sample", Handler: "OnBuy", Text: "no rope"},
	}}
	texts := func(role api.Role) (all []string) {
		for _, p := range reportOf(h, role, r.Schema()).Faults {
			all = append(all, p.Error)
		}
		return all
	}
	const hidden = "the details are hidden, because the field is secret"
	require.Equal(t, []string{"no rope", hidden, hidden}, texts(api.RoleDeveloper))
	require.Equal(t, []string{"", "", ""}, texts(api.RoleModerator))
}
