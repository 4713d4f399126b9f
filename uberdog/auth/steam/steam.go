// Package steam checks the tickets of Steam's GetAuthTicketForWebApi, as an Authenticator of package accounts.
//
// The client sends the ticket's bytes in hex. The subject has the issuer "steam", and the player's 64-bit SteamID in
// decimal as its name. The package is tested against a fake, and has not been tried with Steam itself.
package steam

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/otpd/otpd/uberdog/auth"
	"github.com/otpd/otpd/uberdog/auth/accounts"
	"github.com/otpd/otpd/uberdog/auth/internal/endpoint"
)

// Issuer is the issuer of all subjects.
const Issuer = "steam"

// Limits, in bytes.
const (
	maxTicket = 2560
	maxAnswer = 64 << 10
)

// Config describes a game on Steam.
type Config struct {
	AppID    uint32
	Key      string // the publisher's key for the Web API. No error contains it
	Identity string // what the client passes to GetAuthTicketForWebApi

	// Allow can refuse a player who has a valid ticket. It is called concurrently. nil: all but those whom the
	// publisher has banned.
	Allow func(Player) bool

	URL       string            // of the Web API; empty: https://partner.steam-api.com
	Transport http.RoundTripper // nil: http.DefaultTransport
}

// Player is what Steam knows of a ticket's owner.
type Player struct {
	ID              uint64 `json:"steamid,string"`
	Owner           uint64 `json:"ownersteamid,string"` // of the game; differs from ID if it is borrowed
	VACBanned       bool   `json:"vacbanned"`
	PublisherBanned bool   `json:"publisherbanned"`
}

// New returns an Authenticator that asks Steam about each ticket. Its error wraps accounts.ErrConfig.
func New(cfg Config) (accounts.Authenticator, error) {
	cfg.Key = strings.TrimSpace(cfg.Key) // it may come from a file
	if cfg.AppID == 0 || cfg.Key == "" || cfg.Identity == "" {
		return nil, fmt.Errorf("steam: %w: AppID, Key and Identity must be set", accounts.ErrConfig)
	}

	cfg.URL = strings.TrimSuffix(cmp.Or(cfg.URL, "https://partner.steam-api.com"), "/")
	if err := endpoint.Check(cfg.URL); err != nil {
		return nil, fmt.Errorf("steam: %w: URL %w", accounts.ErrConfig, err)
	}

	if cfg.Transport == nil {
		cfg.Transport = http.DefaultTransport
	}
	if cfg.Allow == nil {
		cfg.Allow = func(p Player) bool { return !p.PublisherBanned }
	}

	return authenticator{cfg.authenticate}, nil
}

// authenticator holds a function, which unlike a Config does not show the key when it is printed.
type authenticator struct{ accounts.AuthenticatorFunc }

// Issuer tells package accounts which logins operators may link.
func (authenticator) Issuer() string { return Issuer }

// verdict is the answer of AuthenticateUserTicket.
type verdict struct {
	Params struct {
		Result string `json:"result"`
		Player
	} `json:"params"`
	Error *struct {
		Code int    `json:"errorcode"`
		Text string `json:"errordesc"`
	} `json:"error"`
}

func (c Config) authenticate(ctx context.Context, t auth.Ticket) (accounts.Subject, error) {
	raw, err := hex.DecodeString(t.Text)
	if err != nil || len(raw) == 0 || len(raw) > maxTicket {
		return accounts.Subject{}, fmt.Errorf("steam: %w: want 1 to %d bytes in hex", accounts.ErrTicket, maxTicket)
	}

	hide := strings.NewReplacer(c.Key, "(key)", url.QueryEscape(c.Key), "(key)")
	v, err := c.ask(ctx, t.Text)
	switch {
	case err != nil:
		// The cause is not wrapped, since a transport may quote the request.
		return accounts.Subject{}, errors.New("steam: " + hide.Replace(err.Error()))
	case v.Error != nil:
		text := strings.ReplaceAll(hide.Replace(v.Error.Text), t.Text, "(ticket)")
		return accounts.Subject{}, fmt.Errorf(
			"steam: %w: error code %d, %.200q: if all players get this, check AppID and Identity",
			accounts.ErrTicket, v.Error.Code, text)
	case v.Params.Result != "OK" || v.Params.ID == 0:
		return accounts.Subject{}, errors.New("steam: the answer has neither a player nor an error")
	case !c.Allow(v.Params.Player):
		return accounts.Subject{}, fmt.Errorf("steam: %w: the player is not allowed", accounts.ErrTicket)
	}
	return accounts.Subject{Issuer: Issuer, Name: strconv.FormatUint(v.Params.ID, 10)}, nil
}

func (c Config) ask(ctx context.Context, ticket string) (verdict, error) {
	query := url.Values{
		"key":      {c.Key},
		"appid":    {strconv.FormatUint(uint64(c.AppID), 10)},
		"identity": {c.Identity},
		"ticket":   {ticket},
	}
	address := c.URL + "/ISteamUserAuth/AuthenticateUserTicket/v1/?" + query.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return verdict{}, err
	}

	// An http.Client would follow a redirect, and send the key along in the Referer.
	response, err := c.Transport.RoundTrip(request)
	if err != nil {
		return verdict{}, err
	}
	defer response.Body.Close()

	switch response.StatusCode {
	case http.StatusOK:
	case http.StatusUnauthorized, http.StatusForbidden:
		return verdict{}, fmt.Errorf("status %d: check that Key is a publisher's key for AppID", response.StatusCode)
	default:
		return verdict{}, fmt.Errorf("status %d", response.StatusCode)
	}

	var body struct {
		Response verdict `json:"response"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, maxAnswer)).Decode(&body); err != nil {
		return verdict{}, fmt.Errorf("read the answer: %w", err)
	}
	return body.Response, nil
}
