// Command signin lets a guest sign in with an OpenID Connect provider, and keep the account. Register a public client
// there, with the redirect URI http://127.0.0.1:7198/, and run:
//
//	OIDC_ISSUER=https://id.example.com OIDC_CLIENT=mygame go run ./examples/signin
//
// For Google, the issuer is https://accounts.google.com. OIDC_RESPONSE_TYPE=code or id_token overrides the page's
// choice of a flow. docs/games/logins.md explains it.
package main

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/server"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/auth/oidc"
)

//go:embed page
var files embed.FS

func main() { server.Main(program(provider{os.Getenv("OIDC_ISSUER"), os.Getenv("OIDC_CLIENT")})) }

// provider is what both the server and the page must know. None of it is secret.
type provider struct {
	Issuer string `json:"issuer"`
	Client string `json:"client"`
}

func program(p provider) server.Game {
	page, _ := fs.Sub(files, "page") // the name is valid
	return server.Game{Name: "signin", Classes: classes, Start: p.start, Page: page}
}

func classes(r *do.Registry) error {
	return errors.Join(auth.Register(r), accounts.Register(r), auth.RegisterLogins(r), accounts.RegisterLogins(r))
}

func (p provider) start(repo *ai.Repository) error {
	openID, err := oidc.New(oidc.Config{Name: "openid", Issuer: p.Issuer, Audiences: []string{p.Client}})
	if err != nil {
		return fmt.Errorf("set OIDC_ISSUER and OIDC_CLIENT: %w", err)
	}

	_, err = accounts.Serve(repo, accounts.Config{
		Guests:        true,
		Authenticator: accounts.Issuers{"openid": openID},
		Logins:        &accounts.LoginsConfig{Linking: true, Conflict: playerDecides},
	})
	if err != nil {
		return err
	}

	settings := struct {
		provider
		ResponseType string `json:"responseType"`
	}{p, os.Getenv("OIDC_RESPONSE_TYPE")}
	if !slices.Contains([]string{"", "code", "id_token"}, settings.ResponseType) {
		return errors.New("OIDC_RESPONSE_TYPE must be code, id_token or empty")
	}

	return repo.HandleHTTP("GET /provider", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(settings) // the browser may be gone
	}))
}

// playerDecides moves a login once the player has been asked.
func playerDecides(_ context.Context, c accounts.Conflict) (move bool, err error) {
	return c.Choice == "move", nil
}
