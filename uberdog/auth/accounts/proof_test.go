package accounts

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// beforeAdmission runs fn once, when a login has checked its proof, and no kick would find its session yet.
func (w *world) beforeAdmission(fn func()) {
	once := func() {
		w.rows.before, w.binding = nil, nil
		fn()
	}
	w.rows.before, w.binding = once, once
}

func TestANewPasswordStopsLoginsThatAreUnderWay(t *testing.T) {
	logins := map[string]func(w *world) error{
		"password": func(w *world) error {
			_, err := w.OnLogin(t.Context(), flippy)
			return err
		},
		"token": func(w *world) error {
			_, err := w.OnResume(t.Context(), auth.Resumption{Secret: w.secret})
			return err
		},
		"guest": func(w *world) error {
			_, err := w.OnGuest(t.Context(), auth.Resumption{Secret: w.secret})
			return err
		},
	}

	for name, login := range logins {
		for _, policy := range []Sessions{KickOld, RefuseNew, AllowMany} {
			t.Run(fmt.Sprint(name, "/", policy), func(t *testing.T) {
				w := newWorld(t, with(policy), func(c *Config) { c.Guests = true })
				w.who.Account = w.registers().Account
				token, err := w.OnToken(t.Context(), auth.TokenRequest{})
				require.NoError(t, err)
				w.secret = token.Secret
				w.dead[w.who.Channel] = true

				w.as(2)
				w.beforeAdmission(func() {
					_, err := w.OnSetPassword(t.Context(), auth.Login{Name: flippy.Name, Password: "battery staple"})
					require.NoError(t, err)
				})
				require.ErrorIs(t, login(w), wire.CodeDenied)
			})
		}
	}
}

func TestAnUpgradedHashDoesNotStopALogin(t *testing.T) {
	w := newWorld(t)
	w.registers()
	old := w.rows.list[0].hash
	other := newWorldOn(t, w.rows, func(c *Config) { c.Params.Memory *= 2 })

	w.as(2)
	w.beforeAdmission(other.logsIn)
	w.logsIn()
	require.NotEqual(t, old, w.rows.list[0].hash)
}
