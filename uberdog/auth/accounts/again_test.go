package accounts

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

// awayRows is a database that does not answer.
type awayRows struct{ store }

func (awayRows) byID(context.Context, do.ID) (*account, error) { return nil, wire.CodeAway.Err("") }

// The first process has died when the session had its account, but was not established yet.
func TestEveryLoginCanBeRepeatedInItsSession(t *testing.T) {
	ctx := t.Context()
	for name, prepare := range map[string]func(w *world) (login func() (auth.Identity, error)){
		"password": func(w *world) func() (auth.Identity, error) {
			w.registers()
			return func() (auth.Identity, error) { return w.OnLogin(ctx, flippy) }
		},
		"token": func(w *world) func() (auth.Identity, error) {
			secret := w.guest(1, "").Token.Secret
			return func() (auth.Identity, error) { return w.OnResume(ctx, auth.Resumption{Secret: secret}) }
		},
		"guest": func(w *world) func() (auth.Identity, error) {
			return func() (auth.Identity, error) {
				l, err := w.OnGuest(ctx, auth.Resumption{})
				return l.Identity, err
			}
		},
		"ticket": func(w *world) func() (auth.Identity, error) {
			return func() (auth.Identity, error) { return w.OnEnter(ctx, auth.Ticket{Text: "Flippy"}) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, func(c *Config) { c.Guests, c.Authenticator = true, Anybody() })
			login := prepare(w)
			w.as(2)
			who, err := login()
			require.NoError(t, err)
			w.who.Account = who.Account
			bound := "bind " + w.who.Channel.String() + " " + who.Account.String()
			w.heard()

			again, err := login()
			require.NoError(t, err)
			require.Equal(t, who, again)
			require.Contains(t, w.heard(), bound)

			_, err = w.OnEnter(ctx, auth.Ticket{Text: "Duke"})
			require.Equal(t, loggedIn(), err)

			w.rows.list[0].roles = []string{auth.RoleBanned}
			_, _ = login()
			require.NotContains(t, w.heard(), bound)

			w.store = awayRows{w.rows}
			_, err = login()
			require.ErrorIs(t, err, wire.CodeAway)
		})
	}
}

func TestASignUpCanBeRepeatedInItsSession(t *testing.T) {
	for name, asGuest := range map[string]bool{"anonymous": false, "guest": true} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, withGuests)
			if asGuest {
				w.guest(1, "")
			}
			who := w.registers()
			w.who.Account = who.Account
			require.Equal(t, who, w.registers())

			_, err := w.OnRegister(t.Context(), auth.Credentials{Name: flippy.Name, Password: "another password"})
			require.Equal(t, loggedIn(), err)
			require.Len(t, w.rows.list, 1)
		})
	}
}

func TestAGuestDoesNotGetTheAccountThatHasItsName(t *testing.T) {
	w := newWorld(t, withGuests)
	first := w.guest(1, "").Identity
	w.rows.list[0].maker = do.NewID(0, 1, 2) // as if the digests of two sessions began alike

	second := w.guest(1, "").Identity
	require.NotEqual(t, first.Account, second.Account)
	require.Len(t, second.Name, len(first.Name)+1)
}

func TestTheMakerIsNoToken(t *testing.T) {
	session := do.NewID(0, 1, 1)
	named := []auth.StoredToken{{Sum: make([]byte, 32), Device: makerDevice}} // a player may call a device that
	tokens, maker := splitMaker(withMaker(named, session))
	require.Equal(t, named, tokens)
	require.Equal(t, session, maker)
}
