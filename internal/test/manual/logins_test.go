package manual

import (
	"context"
	"os"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/auth/oidc"
	"github.com/otpd/otpd/uberdog/auth/steam"
)

// The code of logins.md is only compiled, since it names real providers.
var (
	_ = serveProviders
	_ = accounts.LoginsConfig{SendCode: new(mailer).sendCode}
)

func serveProviders(repo *ai.Repository) error {
	tickets, err := steam.New(steam.Config{AppID: 480, Key: os.Getenv("STEAM_KEY"), Identity: "mygame"})
	if err != nil {
		return err
	}

	openID, err := oidc.New(oidc.Config{
		Name:      "google",
		Issuer:    "https://accounts.google.com",
		Audiences: []string{os.Getenv("WEB_CLIENT_ID"), os.Getenv("ANDROID_CLIENT_ID")},
	})
	if err != nil {
		return err
	}

	_, err = accounts.Serve(repo, accounts.Config{
		Guests:        true,
		Authenticator: accounts.Issuers{"steam": tickets, "google": openID},
		Logins:        &accounts.LoginsConfig{Linking: true, ResetCodes: true},
	})
	return err
}

type Contact struct {
	do.Object
	Account do.ID  `do:"required,db,unique"`
	Mail    string `do:"required,db"`
}

type mailer struct {
	repo *ai.Repository
	send func(address, text string) error
}

func (m *mailer) sendCode(ctx context.Context, to auth.Identity, code auth.ResetCode) error {
	rows, err := ai.Query[Contact](ctx, m.repo, "Account", to.Account, 1)
	if err != nil || len(rows) == 0 {
		return err
	}

	address := rows[0].Object.Mail
	return m.repo.Offload(ctx, "send a reset code", func() error { return m.send(address, code.Code) })
}
