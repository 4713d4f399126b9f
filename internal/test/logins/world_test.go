package logins

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/ai"
	"github.com/otpd/otpd/ai/groups"
	"github.com/otpd/otpd/client"
	"github.com/otpd/otpd/do"
	"github.com/otpd/otpd/otpdtest"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
)

const (
	password    = "correct horse"
	newPassword = "battery staple"
	issuer      = "https://provider.test/eu" // with slashes, like the subjects of some tests
)

// world has a process "auth" that serves the accounts, and another one that calls it.
type world struct {
	*otpdtest.World
	t       *testing.T
	log     strings.Builder // of the accounts
	game    *ai.Repository
	auth    *auth.Auth
	logins  *auth.Logins
	players int
}

func newWorld(t *testing.T, cfg accounts.Config, options ...otpdtest.Option) *world {
	r := do.NewRegistry()
	require.NoError(t, errors.Join(
		auth.Register(r), accounts.Register(r), auth.RegisterLogins(r), accounts.RegisterLogins(r), groups.Register(r),
	))

	w := &world{World: otpdtest.New(t, r, options...), t: t}
	w.serve("auth", cfg)
	w.game = w.AI("game", func(_ context.Context, repo *ai.Repository) (err error) {
		w.auth, err = ai.UberDOG[auth.Auth](repo, auth.ID())
		require.NoError(t, err)
		w.logins, err = ai.UberDOG[auth.Logins](repo, auth.LoginsID())
		return err
	})
	return w
}

func (w *world) serve(name string, cfg accounts.Config) *ai.Repository {
	cfg.Guests = true
	cfg.Params = accounts.Cheap()
	cfg.Log = slog.New(slog.NewTextHandler(&w.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	if cfg.Authenticator == nil {
		cfg.Authenticator = accounts.Issuers{"test": accounts.AuthenticatorFunc(trusting)}
	}

	return w.AI(name, func(_ context.Context, repo *ai.Repository) error {
		_, err := accounts.Serve(repo, cfg)
		return err
	})
}

func trusting(_ context.Context, t auth.Ticket) (accounts.Subject, error) {
	return accounts.Subject{Issuer: issuer, Name: t.Text}, nil
}

func ticket(subject string) auth.Ticket { return auth.Ticket{Issuer: "test", Text: subject} }

// must makes a call that has to succeed.
func must[Req, Res any](t *testing.T, from otpdtest.Handler, c *do.Call[Req, Res], req Req) Res {
	t.Helper()
	res, err := otpdtest.Call(from, c, req)
	require.NoError(t, err)
	return res
}

// try makes a call, and returns only its error.
func try[Req, Res any](from otpdtest.Handler, c *do.Call[Req, Res], req Req) error {
	_, err := otpdtest.Call(from, c, req)
	return err
}

func count[T any](w *world) (n int) {
	w.Do(w.game, func(ctx context.Context) (err error) {
		n, err = ai.Count[T](ctx, w.game)
		return err
	})
	return n
}

func (w *world) isOnline(p *player) bool {
	var offline []do.ID
	w.Do(w.game, func(ctx context.Context) (err error) {
		offline, err = w.game.Offline(ctx, p.who.Account)
		return err
	})
	return len(offline) == 0
}

type player struct {
	*client.Repository
	name   string
	auth   *auth.Auth
	logins *auth.Logins
	who    auth.Identity
	token  auth.Resumption
}

func (w *world) connect() *player {
	w.players++
	p := &player{name: fmt.Sprint("127.0.0.1:", w.players)} // in this world, a name is also the address
	p.Repository = w.Client(p.name, func(_ context.Context, c *client.Repository) (err error) {
		p.auth, err = client.UberDOG[auth.Auth](c, auth.ID())
		require.NoError(w.t, err)
		p.logins, err = client.UberDOG[auth.Logins](c, auth.LoginsID())
		return err
	})
	return p
}

func (w *world) guest() *player {
	p := w.connect()
	login := must(w.t, p, &p.auth.Guest, auth.Resumption{})
	p.who = login.Identity
	p.token.Secret = login.Token.Secret
	return p
}

func (w *world) member(name string) *player {
	p := w.guest()
	p.who = must(w.t, p, &p.auth.SignUp, auth.Login{Name: name, Password: password})
	return p
}

func (w *world) enter(subject string) *player {
	p := w.connect()
	p.who = must(w.t, p, &p.auth.Enter, ticket(subject))
	return p
}

func (w *world) resume(token auth.Resumption) error {
	p := w.connect()
	return try(p, &p.auth.Resume, token)
}

func (w *world) signIn(name, password string) error {
	p := w.connect()
	return try(p, &p.auth.SignIn, auth.Login{Name: name, Password: password})
}

func (p *player) link(subject, choice string) error {
	return try(p, &p.logins.Link, auth.LinkRequest{Ticket: ticket(subject), Password: password, Choice: choice})
}

func (p *player) unlink(subject string) error {
	return try(p, &p.logins.Unlink, auth.UnlinkRequest{Issuer: issuer, Subject: subject, Password: password})
}

func (p *player) change(subject string) auth.LoginChange {
	return auth.LoginChange{Account: p.who.Account, Issuer: issuer, Subject: subject}
}

// begin starts a call without waiting. Its error is there once the world has gone on.
func begin[Req, Res any](t *testing.T, p *player, c *do.Call[Req, Res], req Req) *error {
	result := errors.New("no answer")
	require.NoError(t, p.Do(func(ctx context.Context) error {
		_, result = c.Call(ctx, req)
		return nil
	}))
	return &result
}
