package accounts

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/wire"
)

func withGuests(c *Config) { c.Guests, c.Random, c.TokenLife = true, rand.Reader, 10*time.Hour }

func (w *world) guest(session uint64, secret string) auth.GuestLogin {
	w.as(session)
	login, err := w.OnGuest(w.t.Context(), auth.Resumption{Secret: secret})
	require.NoError(w.t, err)
	w.who.Account = login.Identity.Account
	return login
}

func TestOnlyAGuestsTokenIsRenewed(t *testing.T) {
	w := newWorld(t, withGuests)
	first := w.guest(1, "")
	for session := range uint64(3) {
		w.at = w.at.Add(9 * time.Hour)
		require.Equal(t, first.Identity, w.guest(2+session, first.Token.Secret).Identity)
	}
	who, err := w.OnSignUp(t.Context(), auth.Login{Name: "Flippy", Password: "correct horse"})
	require.NoError(t, err)
	w.at = w.at.Add(9 * time.Hour)
	require.Equal(t, who, w.guest(5, first.Token.Secret).Identity)
	w.at = w.at.Add(2 * time.Hour)
	w.refuses(6, first.Token.Secret)
}

// refuses checks that a secret logs in by neither call, and makes no account.
func (w *world) refuses(session uint64, secret string) {
	accounts := len(w.rows.list)
	w.as(session)

	_, err := w.OnGuest(w.t.Context(), auth.Resumption{Secret: secret})
	require.ErrorIs(w.t, err, wire.CodeDenied)
	_, err = w.OnResume(w.t.Context(), auth.Resumption{Secret: secret})
	require.ErrorIs(w.t, err, wire.CodeDenied)
	require.Len(w.t, w.rows.list, accounts)
}

func (w *world) resumes(session uint64, secret string) auth.Identity {
	w.as(session)
	who, err := w.OnResume(w.t.Context(), auth.Resumption{Secret: secret})
	require.NoError(w.t, err)
	w.who.Account = who.Account
	return who
}

func (w *world) newToken(device string) string {
	token, err := w.OnToken(w.t.Context(), auth.TokenRequest{Device: device})
	require.NoError(w.t, err)
	return token.Secret
}

func TestAGuestsTokensWorkUntilTokenLifeAfterItsSignUp(t *testing.T) {
	w := newWorld(t, withGuests)
	phone := w.guest(1, "")
	pc := w.newToken("pc")

	w.at = w.at.AddDate(1, 0, 0)
	require.Equal(t, phone.Identity, w.guest(2, phone.Token.Secret).Identity)
	w.newToken("tablet")
	w.at = w.at.AddDate(1, 0, 0)
	require.Equal(t, phone.Identity, w.resumes(3, pc))

	who, err := w.OnSignUp(t.Context(), auth.Login{Name: "Flippy", Password: "correct horse"})
	require.NoError(t, err)
	w.at = w.at.Add(9 * time.Hour)
	require.Equal(t, who, w.resumes(4, phone.Token.Secret))

	w.at = w.at.Add(time.Hour)
	w.refuses(5, phone.Token.Secret)
	w.refuses(6, pc)
}

// Release 0.7.0 reads the same time as the token's end, so a guest who plays can still log in after a rollback.
func TestEachLoginOfAGuestPostponesItsExpiry(t *testing.T) {
	w := newWorld(t, withGuests, func(c *Config) { c.ExpireGuests = time.Hour })
	secret := w.guest(1, "").Token.Secret

	for _, logIn := range []func(){func() { w.resumes(2, secret) }, func() { w.guest(3, secret) }} {
		logIn()
		require.Equal(t, w.stamp().Add(10*time.Hour), w.rows.list[0].tokens[0].Expires)

		w.at = w.at.Add(11*time.Hour - time.Second)
		require.False(t, w.looksAbandoned(&w.rows.list[0]))
		w.at = w.at.Add(time.Second)
		require.True(t, w.looksAbandoned(&w.rows.list[0]))
	}

	w.resumes(4, secret)
	require.False(t, w.looksAbandoned(&w.rows.list[0]))
}

func TestNewTokensDoNotReplaceThoseThatAGuestUses(t *testing.T) {
	w := newWorld(t, withGuests)
	phone := w.guest(1, "").Token.Secret
	pc := w.newToken("pc")

	for session := range uint64(2 * maxTokens) {
		w.at = w.at.Add(time.Minute)
		w.resumes(2+session, pc)
		w.newToken("forgotten")
	}
	w.guest(100, phone)
	require.Len(t, w.rows.list[0].tokens, maxTokens)
}

func TestRevokingOneDeviceLeavesAGuestItsOldToken(t *testing.T) {
	w := newWorld(t, withGuests, func(c *Config) { c.ExpireGuests = time.Hour })
	phone := w.guest(1, "").Token.Secret
	pc := w.newToken("pc")

	for range 3 {
		w.at = w.at.AddDate(1, 0, 0)
		_, err := w.OnRevoke(t.Context(), auth.Revocation{Device: "pc"})
		require.NoError(t, err)
		require.False(t, w.looksAbandoned(&w.rows.list[0]))
		require.Len(t, w.rows.list[0].tokens, 2)
	}
	w.refuses(2, pc)
	w.guest(3, phone)
}

func TestOnlyATokenWhoseAccountIsGoneGivesANewGuest(t *testing.T) {
	w := newWorld(t, withGuests)
	ann, bob := w.guest(1, ""), w.guest(2, "")

	w.refuses(3, "undefined")
	w.refuses(4, formatToken(ann.Identity.Account, make([]byte, tokenSecret)))
	w.refuses(5, formatToken(do.ID{}, make([]byte, tokenSecret)))

	w.guest(6, bob.Token.Secret)
	_, err := w.OnGuest(t.Context(), auth.Resumption{Secret: ann.Token.Secret})
	require.ErrorIs(t, err, wire.CodeDenied, "the client would overwrite her token with one for his account")

	gone := formatToken(do.NewID(1, 1, 99), make([]byte, tokenSecret))
	cat := w.guest(7, gone)
	require.True(t, cat.IsNew(gone))
	require.Len(t, w.rows.list, 3)

	again, err := w.OnGuest(t.Context(), auth.Resumption{Secret: gone})
	require.NoError(t, err, "the first answer was lost")
	require.Equal(t, cat.Identity, again.Identity)
}

func TestALoginWhileTheClockIsBehindDoesNotShortenAToken(t *testing.T) {
	w := newWorld(t, withGuests)
	first, now := w.guest(1, ""), w.at

	w.at = now.AddDate(-1, 0, 0)
	require.Equal(t, first, w.guest(2, first.Token.Secret))
	w.at = now
	require.Equal(t, first.Identity, w.guest(3, first.Token.Secret).Identity)
}

func TestGuestKeepsTheAccountWhileTheDatabaseIsAway(t *testing.T) {
	w := newWorld(t, withGuests)
	first := w.guest(1, "")
	w.rows.away = true
	w.as(2)
	_, err := w.OnGuest(t.Context(), auth.Resumption{Secret: first.Token.Secret})
	require.ErrorIs(t, err, wire.CodeAway)
	require.Len(t, w.rows.list, 1)
}

func TestGuestWhoseAnswerWasLostAsksAgain(t *testing.T) {
	w := newWorld(t, withGuests)
	first := w.guest(1, "")
	again, err := w.OnGuest(t.Context(), auth.Resumption{})
	require.NoError(t, err)
	require.Equal(t, first.Identity, w.guest(2, again.Token.Secret).Identity)
}

func TestGuestsAreRefused(t *testing.T) {
	_, err := newWorld(t).OnGuest(t.Context(), auth.Resumption{})
	require.ErrorIs(t, err, wire.CodeDenied, "by default")

	w := newWorld(t, withGuests, func(c *Config) { c.AddressBurst = 2 })
	first := w.guest(1, "")
	w.guest(2, first.Token.Secret)
	w.guest(3, "")
	w.as(4)
	_, err = w.OnGuest(t.Context(), auth.Resumption{})
	require.ErrorIs(t, err, wire.CodeRate, "the third new guest of an address")

	w.at = w.at.Add(time.Minute)
	w.rows.list[0].roles = []string{auth.RoleBanned}
	_, err = w.OnGuest(t.Context(), auth.Resumption{Secret: first.Token.Secret})
	require.ErrorContains(t, err, "banned")

	_, err = newService(Config{Guests: true, TokenLife: -1})
	require.ErrorIs(t, err, ErrConfig)
}

// Clients of release 0.7.0 call Resume before Guest.
func TestAPlayerWhoseTokenWasRevokedLearnsOfIt(t *testing.T) {
	w := newWorld(t, withGuests)
	first := w.guest(1, "")
	secret := first.Token.Secret
	require.True(t, first.IsNew(""))

	w.as(2)
	w.at = w.at.Add(time.Hour)
	who, err := w.OnResume(t.Context(), auth.Resumption{Secret: secret})
	require.NoError(t, err)
	w.who.Account = who.Account
	again, err := w.OnGuest(t.Context(), auth.Resumption{Secret: secret})
	require.NoError(t, err)
	require.False(t, again.IsNew(secret))
	require.True(t, again.Token.Expires.After(first.Token.Expires), "Guest after Resume renews the token")

	_, err = w.OnSignUp(t.Context(), auth.Login{Name: "Flippy", Password: "correct horse"})
	require.NoError(t, err)
	_, err = w.OnRevoke(t.Context(), auth.Revocation{})
	require.NoError(t, err)
	w.refuses(3, secret)
}
