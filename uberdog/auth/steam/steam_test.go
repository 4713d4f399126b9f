package steam_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/otpd/otpd/internal/test/fakesteam"
	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/auth/steam"
)

func serve(t *testing.T, handler http.HandlerFunc) steam.Config {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return steam.Config{AppID: fakesteam.AppID, Key: fakesteam.Key, Identity: fakesteam.Identity, URL: server.URL}
}

func check(t *testing.T, cfg steam.Config, ticket string) (accounts.Subject, error) {
	a, err := steam.New(cfg)
	require.NoError(t, err)
	require.NotContains(t, fmt.Sprintf("%#v", a), fakesteam.Key)
	return a.Authenticate(t.Context(), auth.Ticket{Issuer: "what the client says", Text: ticket})
}

func TestTickets(t *testing.T) {
	cfg := serve(t, fakesteam.Serve)
	cfg.Key += "\r\n"

	who, err := check(t, cfg, fakesteam.Ticket(2))
	require.NoError(t, err)
	require.Equal(t, accounts.Subject{Issuer: "steam", Name: fakesteam.ID(2)}, who)

	for _, ticket := range []string{"", "0002", "140", "1402&a=1", fakesteam.Ticket(2) + "00", fakesteam.Ticket(0xff)} {
		_, err := check(t, cfg, ticket)
		require.ErrorIs(t, err, accounts.ErrTicket, "%.20s", ticket)
	}

	cfg.Allow = func(p steam.Player) bool { return p.Owner == p.ID }
	_, err = check(t, cfg, fakesteam.Ticket(1))
	require.NoError(t, err)
	_, err = check(t, cfg, fakesteam.Ticket(2))
	require.ErrorIs(t, err, accounts.ErrTicket)
}

type quotingTransport struct{}

func (quotingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return nil, errors.New(r.URL.RawQuery)
}

func TestOutagesAreNoRefusalsAndShowNoKey(t *testing.T) {
	answer := func(text string) steam.Config {
		return serve(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) })
	}
	wrongKey, quoting := serve(t, fakesteam.Serve), serve(t, fakesteam.Serve)
	wrongKey.Key += "1"
	quoting.Transport = quotingTransport{}

	for want, cfg := range map[string]steam.Config{
		"check that Key":    wrongKey,
		"key=(key)":         quoting,
		"status 302":        serve(t, http.RedirectHandler("/moved", http.StatusFound).ServeHTTP),
		"steam: ":           serve(t, func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }),
		"invalid character": answer("<html>" + fakesteam.Key),
		"neither a player":  answer(`{"response": {"params": {"result": "OK"}}}`),
		"read the answer":   answer(strings.Repeat(" ", 1<<17) + "{}"),
	} {
		_, err := check(t, cfg, fakesteam.Ticket(1))
		require.ErrorContains(t, err, want)
		require.NotErrorIs(t, err, accounts.ErrTicket)
		require.NotContains(t, err.Error(), fakesteam.Key)
	}
}

func TestWrongConfigurations(t *testing.T) {
	for _, spoil := range []func(*steam.Config){
		func(c *steam.Config) { c.AppID = 0 },
		func(c *steam.Config) { c.Key = "\n" },
		func(c *steam.Config) { c.Identity = "" },
		func(c *steam.Config) { c.URL = strings.TrimPrefix(c.URL, "http://") },
	} {
		cfg := serve(t, fakesteam.Serve)
		spoil(&cfg)
		_, err := steam.New(cfg)
		require.ErrorIs(t, err, accounts.ErrConfig)
	}
}
