package logins

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/wire"
)

func resetting() accounts.Config {
	return accounts.Config{Logins: &accounts.LoginsConfig{ResetCodes: true, CodeLife: time.Minute}}
}

func (w *world) issue(p *player) string {
	return must(w.t, w.game, &w.logins.IssueCode, auth.CodeRequest{Account: p.who.Account}).Code
}

func (p *player) reset(name, code string) error {
	return try(p, &p.logins.ResetPassword, auth.PasswordReset{Name: name, Code: code, Password: newPassword})
}

func TestACodeSetsThePassword(t *testing.T) {
	w := newWorld(t, resetting())
	ann := w.member("Änne")
	w.member("bob")
	code := w.issue(ann)

	for range 10 {
		require.ErrorIs(t, w.signIn("änne", newPassword), wire.CodeDenied)
		w.Advance(time.Second)
	}
	require.ErrorIs(t, w.connect().reset("bob", code), wire.CodeDenied)
	require.ErrorIs(t, w.connect().reset("nobody", code), wire.CodeDenied)
	require.ErrorIs(t, w.connect().reset("änne", ""), wire.CodeDenied)
	require.True(t, w.isOnline(ann))

	typed := strings.NewReplacer("-", " – ", "0", "o", "1", "l").Replace(strings.ToLower(code)) + "\r\n"
	require.NoError(t, w.connect().reset("ÄNNE", typed))
	require.False(t, w.isOnline(ann))
	require.ErrorIs(t, w.resume(ann.token), wire.CodeDenied)
	require.ErrorIs(t, w.signIn("änne", password), wire.CodeDenied)
	require.NoError(t, w.signIn("änne", newPassword))
}

func TestWhatEndsACode(t *testing.T) {
	for name, end := range map[string]func(w *world, ann *player, code string){
		"its use":      func(w *world, ann *player, code string) { require.NoError(w.t, ann.reset("ann", code)) },
		"time":         func(w *world, _ *player, _ string) { w.Advance(time.Minute) },
		"another code": func(w *world, ann *player, _ string) { w.issue(ann) },
		"a new password": func(w *world, ann *player, _ string) {
			must(w.t, ann, &ann.auth.ChangePassword, auth.PasswordChange{Old: password, New: newPassword})
		},
		"a new role": func(w *world, ann *player, _ string) {
			must(w.t, w.game, &w.auth.SetRoles, auth.RoleChange{Name: "ann", Roles: []string{auth.RoleAdmin}})
			err := try(w.game, &w.logins.IssueCode, auth.CodeRequest{Account: ann.who.Account})
			require.ErrorContains(w.t, err, "has roles")
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, resetting())
			ann := w.member("ann")
			code := w.issue(ann)
			end(w, ann, code)
			require.ErrorIs(t, w.connect().reset("ann", code), wire.CodeDenied)
		})
	}
}

func TestACodeOutlastsTokensAndBans(t *testing.T) {
	w := newWorld(t, resetting())
	ann := w.member("ann")
	code := w.issue(ann)
	for range 9 {
		must(t, ann, &ann.auth.Token, auth.TokenRequest{})
		w.Advance(time.Second)
	}
	must(t, w.game, &w.auth.Ban, auth.BanRequest{Name: "ann", Reason: "stolen"})

	require.NoError(t, w.connect().reset("ann", code))
	require.ErrorContains(t, w.signIn("ann", newPassword), "banned")
}

func TestOneOfManyGetsToUseACode(t *testing.T) {
	w := newWorld(t, resetting())
	w.serve("second", resetting())
	request := auth.PasswordReset{Name: "ann", Code: w.issue(w.member("ann")), Password: newPassword}
	w.SetDatabaseLink(otpdtest.Link{RoundTrip: 20 * time.Millisecond})

	var results []*error
	for _, p := range []*player{w.connect(), w.connect(), w.connect(), w.connect()} {
		results = append(results, begin(t, p, &p.logins.ResetPassword, request))
	}
	w.Advance(time.Second)

	used := 0
	for _, err := range results {
		if *err == nil {
			used++
		}
	}
	require.Equal(t, 1, used)
}

func TestTheGameSendsCodes(t *testing.T) {
	var sent []string
	cfg := resetting()
	cfg.Logins.CodeLife = 0
	cfg.Logins.SendCode = func(_ context.Context, _ auth.Identity, code auth.ResetCode) error {
		sent = append(sent, code.Code)
		return errors.New("no receipt for " + code.Code)
	}
	w := newWorld(t, cfg)
	issued := w.issue(w.member("ann"))

	for _, name := range []string{"nobody", w.guest().who.Name, "", "Ann", "ann"} {
		p := w.connect()
		must(t, p, &p.logins.ForgotPassword, name)
		w.Disconnect(p.name)
	}
	require.Len(t, sent, 1)
	require.Contains(t, w.log.String(), "no receipt")
	require.NotContains(t, w.log.String(), sent[0])

	w.Advance(5 * time.Minute)
	must(t, w.game, &w.logins.ForgotPassword, "ann")
	require.Len(t, sent, 2)
	require.ErrorIs(t, w.connect().reset("ann", sent[0]), wire.CodeDenied)
	require.NoError(t, w.connect().reset("ann", issued), "a stranger cannot cancel the code from support")

	must(t, w.game, &w.logins.ForgotPassword, "ann")
	require.NoError(t, w.connect().reset("ann", sent[2]))
}
