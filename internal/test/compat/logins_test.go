package compat

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

// A stored account gets a linked login and a reset code from a process of today. The released AI binary still serves
// the logins of the released client, beside that process and after it.
func TestStoredAccountsGetLogins(t *testing.T) {
	streetScene.eachOf(t, "0.1.0", []setup{onSQLite, onPostgres}, func(u *upgrade) {
		u.start(u.now)
		u.startStreet(u.old)

		stop := addLogins(u.t, u.join, "flippy")
		require.Contains(u.t, u.play(u.old, "flippy"), "paid 3 has 13\n")
		stop()
		require.Contains(u.t, u.play(u.old, "flippy"), "paid 3 has 9\n")
		u.close()
	})
}

// addLogins serves Auth and Logins until stop is called, and uses them on an account.
func addLogins(t *testing.T, url, name string) (stop func()) {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(
		auth.Register(r), accounts.Register(r), auth.RegisterLogins(r), accounts.RegisterLogins(r),
	))
	repo, err := ai.Connect(t.Context(), ai.Config{URL: url, Registry: r, Name: "logins"})
	require.NoError(t, err)

	_, err = accounts.Serve(repo, accounts.Config{
		Params: accounts.Cheap(),
		Logins: &accounts.LoginsConfig{Linking: true, ResetCodes: true},
	})
	require.NoError(t, err)
	logins, err := ai.UberDOG[auth.Logins](repo, auth.LoginsID())
	require.NoError(t, err)

	running, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- repo.Run(running) }()

	var left auth.LoginList
	require.NoError(t, repo.DoWait(running, func(ctx context.Context) error {
		who, err := accounts.Named(ctx, repo, name)
		if err != nil {
			return err
		}

		change := auth.LoginChange{Account: who.Account, Issuer: "steam"}
		for _, subject := range []string{"1", "2"} {
			change.Subject = subject
			if _, err := logins.Attach.Call(ctx, change); err != nil {
				return err
			}
		}
		left, err = logins.Detach.Call(ctx, change)
		if err != nil {
			return err
		}

		_, err = logins.IssueCode.Call(ctx, auth.CodeRequest{Account: who.Account})
		return err
	}))
	require.Len(t, left.External, 1)

	return func() {
		cancel()
		<-ended
	}
}
